import assert from 'node:assert/strict';
import { rename, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect } from 'node:tls';
import { RaftClient } from '../client/index.js';
import { COUNTER_GROUP_ID, decodeCounterValue, INCREMENT } from '../examples/counter/index.js';
import { createGroup } from '../protocol/group.js';
import { createPeer } from '../protocol/peer.js';
import { ReplicationLevel } from '../protocol/requests.js';
import { type CertificateAuthority, createCertificateAuthority } from '../runtime/certificates.js';
import type { TlsSlots } from '../server/index.js';
import { eventually } from '../testing/eventually.js';
import { freePorts, startServer, temporaryFolder } from './cli.test-support.js';
import { renewCertificates } from './renew-certificates.js';

const skip = process.platform === 'win32' && 'Windows has no SIGHUP';

const NAMES = ['n0', 'n1', 'n2'];
const PARTS = ['ca', 'cert', 'key', 'crl'] as const;

/** Replaces each TLS file of a server atomically, as certificate renewal tools do. */
async function replaceFiles(
  folder: string,
  name: string,
  { issue, certificatePem, revoke }: CertificateAuthority,
  revoked: readonly string[] = [],
): Promise<void> {
  const own = issue({ commonName: name, ipAddresses: ['127.0.0.1'] });
  const texts = {
    ca: certificatePem,
    cert: own.certificatePem,
    key: own.keyPem,
    crl: revoke(...revoked),
  };
  for (const part of PARTS) {
    const path = join(folder, `${name}.${part}`);
    await writeFile(`${path}.new`, texts[part]);
    await rename(`${path}.new`, path);
  }
}

const filesOf = (folder: string, name: string) =>
  PARTS.flatMap((part) => [`--tls-${part}`, join(folder, `${name}.${part}`)]);

function clientTls({ issue, certificatePem }: CertificateAuthority) {
  const own = issue({ commonName: 'client' });
  return {
    trustCertificates: certificatePem,
    certificateChain: own.certificatePem,
    privateKey: own.keyPem,
    mutual: true,
  };
}

/** The serial number of the certificate that a server presents to new connections. */
function shownAt(port: number, ca: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ port, host: '127.0.0.1', ca, ALPNProtocols: ['h2'] });
    socket.once('secureConnect', () => {
      resolve(socket.getPeerCertificate().serialNumber);
      socket.destroy();
    });
    socket.once('error', reject);
  });
}

/** Increments the counter continuously until stopped; no call may fail. */
function countWith(client: RaftClient): () => Promise<number> {
  let isStopped = false;
  const counted = (async () => {
    let count = 0;
    while (!isStopped) {
      count++;
      const { message } = await client.async().send(INCREMENT);
      assert.equal(decodeCounterValue(message), count);
    }
    return count;
  })();
  return () => {
    isStopped = true;
    return counted;
  };
}

async function startGroup(t: TestContext, folder: string, authority: CertificateAuthority) {
  const ports = await freePorts(NAMES.length);
  const peers = ports.map((port, i) => createPeer({ id: `n${i}`, address: `127.0.0.1:${port}` }));
  const list = peers.map(({ id, address }) => `${id}:${address}`).join(',');
  const servers = await Promise.all(
    NAMES.map(async (name) => {
      await replaceFiles(folder, name, authority);
      const own = ['--id', name, '--peers', list, '--storage', join(folder, name)];
      return startServer(t, ...own, '-m', 'counter', ...filesOf(folder, name));
    }),
  );
  return { ports, servers, group: createGroup(COUNTER_GROUP_ID, peers) };
}

test('servers load new certificates and revocations under load, and no call fails', {
  skip,
}, async (t) => {
  const folder = await temporaryFolder(t);
  const authority = createCertificateAuthority('renewals');
  const { ports, servers, group } = await startGroup(t, folder, authority);
  const client = RaftClient.create({ group, tls: { default: clientTls(authority) } });
  t.after(() => client.close());
  const stop = countWith(client);
  // A server with an empty log could not help to elect a leader when another one stops.
  await client.io().watch(1, ReplicationLevel.ALL);
  const lost = clientTls(authority);
  const shown = () => Promise.all(ports.map((port) => shownAt(port, authority.certificatePem)));
  const before = await shown();

  for (const name of NAMES) await replaceFiles(folder, name, authority, [lost.certificateChain]);
  for (const server of servers) server.kill('SIGHUP');
  await eventually('all show new certificates', async () =>
    (await shown()).every((serial, i) => serial !== before[i]),
  );
  client.updateTls({ default: clientTls(authority) });
  // A new leader opens new connections or keeps using the open ones.
  const leader = group.peers.findIndex(({ id }) => id === client.leaderId);
  servers[leader]?.kill('SIGTERM');
  const thief = RaftClient.create({ group, tls: { default: lost } });
  const refused = assert.rejects(thief.io().send(INCREMENT));
  await client.io().sendReadOnly('GET');
  assert.ok((await stop()) > 0);
  await thief.close();
  await refused;
});

test('replaced files are reloaded, and unusable ones are rejected', async (t) => {
  const folder = await temporaryFolder(t);
  const authority = createCertificateAuthority('renewals');
  await replaceFiles(folder, 'n0', authority);
  const [tlsCa, tlsCert, tlsKey] = PARTS.map((part) => join(folder, `n0.${part}`));
  assert.ok(tlsCa !== undefined && tlsCert !== undefined && tlsKey !== undefined);
  const updates: TlsSlots[] = [];
  const lines: string[] = [];
  let isBusy = false;
  const updateTls = (tls: TlsSlots) => {
    if (isBusy) throw new Error('too many open files');
    updates.push(tls);
  };
  const stop = renewCertificates(
    { updateTls },
    { peers: [], define: [], logLevel: 'info', tlsCa, tlsCert, tlsKey },
    { isEnabled: () => true, log: (_level, text) => lines.push(text) },
    10,
  );
  t.after(stop);
  await replaceFiles(folder, 'n0', authority);
  await eventually('they are taken', () => updates.length > 0);
  const logged = (reason: RegExp) =>
    eventually(`the log shows ${reason}`, () =>
      lines.some((line) => /keeping the previous/.test(line) && reason.test(line)),
    );
  await rename(tlsKey, `${tlsKey}.away`);
  await logged(/no such file/);
  // A symbolic link to itself makes even stat fail.
  await symlink(tlsKey, tlsKey);
  await logged(/ELOOP/);
  // A failure unrelated to the files is retried, even though they have not changed.
  isBusy = true;
  await rename(`${tlsKey}.away`, tlsKey);
  await writeFile(tlsCa, authority.certificatePem);
  await logged(/too many open files/);
  const before = updates.length;
  isBusy = false;
  await eventually('they are taken', () => updates.length > before);
});
