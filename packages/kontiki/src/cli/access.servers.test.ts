/** A server process with mutual TLS, as used by administrators and applications. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { createCertificateAuthority } from '../runtime/certificates.js';
import { eventually } from '../testing/eventually.js';
import {
  freePorts,
  kontiki,
  startServer,
  temporaryFolder,
  tlsOptions,
} from './cli.test-support.js';
import type { Diagnosis } from './commands/doctor.js';
import { parseBySchema } from './schemas.test-support.js';

const skip = process.platform === 'win32' && 'Windows has no SIGHUP';

test('an application can read and write, and is told why it cannot administer', {
  skip,
}, async (t) => {
  const folder = await temporaryFolder(t);
  const authority = createCertificateAuthority('access');
  const own = await tlsOptions(folder, 'n0', authority);
  const app = await tlsOptions(folder, 'app', authority, ['client']);
  const [port] = await freePorts(1);
  const peers = ['--peers', `n0:127.0.0.1:${port}`];
  const conf = join(folder, 'server.properties');
  await writeFile(conf, '');
  const storage = ['--storage', join(folder, 'n0'), '--conf', conf];
  const server = await startServer(t, '--id', 'n0', ...peers, ...storage, '-m', 'counter', ...own);

  const counted = await kontiki('counter', 'increment', ...peers, ...app);
  assert.equal(counted.out.trim(), '1', counted.err);

  const elsewhere = await kontiki('kv', 'get', 'x', ...peers, ...app);
  assert.match(elsewhere.err, /do not serve group [-\w]+; pass the group id/);

  const status = await kontiki('status', ...peers, ...app);
  assert.equal(status.code, 1);
  assert.match(status.err, /do not accept this certificate as an administrator's/);
  assert.match(status.out, /n0 +no reply .*app may not act as administrator/);
  const doctor = await kontiki('doctor', '--json', '--seconds', '0', ...peers, ...app);
  const { findings } = parseBySchema<Diagnosis>('doctor', doctor.out);
  assert.deepEqual(
    findings.map(({ cause, member }) => [cause, member]),
    [['accessDenied', 'n0']],
  );
  const election = await kontiki('sh', 'election', 'pause', ...peers, ...app);
  assert.notEqual(election.code, 0);
  assert.equal((await kontiki('status', ...peers, ...own)).code, 0);

  await writeFile(conf, 'kontiki.access.administrators = app\n');
  server.kill('SIGHUP');
  await eventually('the application is named', async () => {
    const { code } = await kontiki('status', ...peers, ...app);
    return code === 0;
  });
  assert.equal((await kontiki('status', ...peers, ...own)).code, 1, 'others are not, now');
});
