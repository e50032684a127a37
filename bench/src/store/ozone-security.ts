/** Ozone offers TLS only in its secure mode, which needs a Kerberos realm. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Properties } from 'kontiki-interop/ozone';
import { type OzoneSecurity, requireLoopbackOnly } from 'kontiki-interop/ozone-servers';
import { condaPrefix, installPackages } from './conda.js';
import type { Servers } from './servers.js';
import { retry } from './workspace.js';

const PREFIX = condaPrefix('kerberos');
const REALM = 'BENCH.TEST';
/** Ozone's certificates name every address of the machine except 127.0.0.1. */
const HOST = '127.0.0.2';
const PRINCIPAL = `ozone/${HOST}@${REALM}`;
const START_TIMEOUT_MS = 10_000;

export function installKerberos(): void {
  if (existsSync(join(PREFIX, 'sbin/krb5kdc')) || installPackages(PREFIX, ['krb5=1.21.3'])) return;
  throw new Error("cannot install Kerberos, which Ozone's TLS needs: install micromamba");
}

function configurationOf(home: string): string {
  return `[libdefaults]
default_realm = ${REALM}
dns_lookup_kdc = false
dns_canonicalize_hostname = false
[realms]
${REALM} = {
  kdc = ${HOST}
  kdc_listen = ${HOST}
  kdc_tcp_listen = ${HOST}
  database_name = ${join(home, 'principals')}
  key_stash_file = ${join(home, 'stash')}
}
`;
}

function propertiesOf(keytab: string): Properties {
  const logins = ['hdds.scm', 'ozone.om', 'hdds.datanode'].flatMap((role) => [
    [`${role}.kerberos.principal`, PRINCIPAL],
    [`${role}.kerberos.keytab.file`, keytab],
  ]);
  return {
    ...Object.fromEntries(logins),
    'hadoop.security.authentication': 'kerberos',
    'ozone.security.enabled': true,
    'hdds.grpc.tls.enabled': true,
    'ozone.scm.security.service.address': HOST,
  };
}

/** Starts a realm with one principal for all of Ozone's programs, and gets a ticket for clients. */
export async function startSecurity(servers: Servers): Promise<OzoneSecurity> {
  requireLoopbackOnly();
  execFileSync('ip', ['address', 'replace', `${HOST}/32`, 'dev', 'lo']);
  const home = join(servers.directory, 'kerberos');
  const [file, keytab] = [join(home, 'krb5.conf'), join(home, 'keytab')];
  mkdirSync(home);
  writeFileSync(file, configurationOf(home));
  const env = { KRB5_CONFIG: file, KRB5_KDC_PROFILE: file, KRB5CCNAME: join(home, 'tickets') };
  const run = async (program: string, ...args: string[]) =>
    execFileSync(join(PREFIX, program), args, { env, stdio: 'pipe' });
  await run('sbin/kdb5_util', 'create', '-s', '-P', randomUUID());
  await run('sbin/kadmin.local', 'addprinc', '-randkey', PRINCIPAL);
  await run('sbin/kadmin.local', 'ktadd', '-k', keytab, PRINCIPAL);
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  servers.start('kdc', 'env', [...variables, join(PREFIX, 'sbin/krb5kdc'), '-n']);
  await retry(START_TIMEOUT_MS, () => run('bin/kinit', '-kt', keytab, PRINCIPAL));
  const jvmOptions = [`-Djava.security.krb5.conf=${file}`];
  return { host: HOST, properties: propertiesOf(keytab), jvmOptions, env };
}
