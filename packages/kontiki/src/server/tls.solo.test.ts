import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { RaftClient } from '../client/index.js';
import { RaftProperties } from '../config/raft-properties.js';
import { TimeoutIOException } from '../protocol/exceptions.js';
import { createGroup } from '../protocol/group.js';
import { RaftGroupId } from '../protocol/ids.js';
import { createPeer } from '../protocol/peer.js';
import { NO_RETRY } from '../protocol/retry/simple-policies.js';
import { GrpcTransport } from '../rpc/grpc/index.js';
import type { TlsOptions } from '../rpc/transport.js';
import { createCertificateAuthority } from '../runtime/certificates.js';
import { eventually } from '../testing/eventually.js';
import { findFreePorts } from '../testing/process/index.js';
import { text } from '../testing/recording-state-machine.js';
import { TestStateMachine } from '../testing/test-state-machine.js';
import { healthOf } from './monitoring/health.js';
import { RaftServer } from './raft-server.js';

const authority = createCertificateAuthority('kontiki tls test');

function identityOf(commonName: string): TlsOptions {
  const issued = authority.issue({ commonName, ipAddresses: ['127.0.0.1'] });
  return {
    trustCertificates: authority.certificatePem,
    certificateChain: issued.certificatePem,
    privateKey: issued.keyPem,
    mutual: true,
  };
}

test('servers and clients of one CA work together, and timeouts are honored', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'kontiki-tls-'));
  const ports = await findFreePorts(3);
  const group = createGroup(
    RaftGroupId.parse('11111111-2222-4333-8444-555555555555'),
    ports.map((port, i) => createPeer({ id: `n${i}`, address: `127.0.0.1:${port}` })),
  );
  const machines = group.peers.map(() => new TestStateMachine({ data: true }));
  const servers = group.peers.map(({ id }, i) =>
    RaftServer.create({
      id,
      group,
      stateMachine: machines[i] as TestStateMachine,
      tls: { default: identityOf(id) },
      options: {
        'raft.server.storage.dir': [join(directory, id)],
        'raft.server.rpc.timeout.min': '400ms',
        'raft.server.rpc.timeout.max': '800ms',
      },
    }),
  );
  // In this order: a server must not lose its files while it runs.
  t.after(async () => {
    await Promise.all(servers.map((server) => server.close()));
    await rm(directory, { recursive: true, force: true });
  });
  await Promise.all(servers.map((server) => server.start()));
  const tls = { default: identityOf('client') };
  await using client = RaftClient.create({ group, tls });
  assert.equal((await client.io().send('a')).success, true);
  const replies = await Promise.all(['b', 'c', 'd'].map((one) => client.async().send(one)));
  assert.ok(replies.every((reply) => reply.success));
  assert.equal(text((await client.io().sendReadOnly('all')).message), 'a,b,c,d');
  const infos = await client.groupManagement('n1').list();
  assert.deepEqual(infos.groupIds.map(String), [String(group.groupId)]);

  await using hasty = RaftClient.create({
    group,
    tls,
    leaderId: client.leaderId,
    retryPolicy: NO_RETRY,
    properties: RaftProperties.from({ 'raft.client.rpc.request.timeout': '200ms' }),
  });
  for (const machine of machines) machine.gate('startTransaction').close();
  await assert.rejects(hasty.io().send('e'), TimeoutIOException);
  for (const machine of machines) machine.gate('startTransaction').open();
});

for (const kind of ['plain', 'threaded']) {
  test(`unusable material is refused at start and renewal, ${kind} transport`, async (t) => {
    const directory = await mkdtemp(join(tmpdir(), 'kontiki-tls-'));
    const [port] = await findFreePorts(1);
    const peer = createPeer({ id: 'n0', address: `127.0.0.1:${port}` });
    const group = createGroup(RaftGroupId.parse('11111111-2222-4333-8444-555555555555'), [peer]);
    const good = identityOf('n0');
    const createServer = (tls: TlsOptions) =>
      RaftServer.create({
        id: 'n0',
        group,
        stateMachine: new TestStateMachine(),
        tls: { default: tls },
        options: {
          'raft.server.storage.dir': [directory],
          'raft.grpc.server.worker-group.size': 1,
        },
        ...(kind === 'plain' ? { transport: new GrpcTransport() } : {}),
      });
    const createClient = (tls: TlsOptions) =>
      RaftClient.create({ group, tls: { default: tls }, retryPolicy: NO_RETRY });
    const [server, client] = [createServer(good), createClient(good)];
    t.after(async () => {
      await client.close();
      await server.close();
      await rm(directory, { recursive: true });
    });
    await server.start();
    const expired = authority.issue({ commonName: 'n0', days: -1 });
    const otherType = generateKeyPairSync('ed25519').privateKey;
    for (const change of [
      { privateKey: '' },
      { privateKey: otherType.export({ type: 'pkcs8', format: 'pem' }) },
      { trustCertificates: authority.certificatePem.slice(0, 200) },
      { trustCertificates: expired.keyPem },
      { certificateChain: expired.certificatePem, privateKey: expired.keyPem },
      { revocationLists: createCertificateAuthority('another').revoke() },
    ]) {
      const bad = { ...good, ...change };
      const message = new RegExp(`^tls.default.${Object.keys(change)[0]} `);
      const error = { code: 'KONTIKI_TLS_CONFIGURATION', message };
      assert.throws(() => createServer(bad), error);
      assert.throws(() => createClient(bad), error);
      assert.throws(() => server.updateTls({ default: bad }), error);
      assert.throws(() => client.updateTls({ default: bad }), error);
    }
    // The client's first connection: both ends still have the old material.
    assert.deepEqual((await client.groupManagement('n0').list()).groupIds, [group.groupId]);
    await eventually('it is ready', () => healthOf(server).isReady);
    const laterMs = Date.now() + 400 * 86_400_000;
    const later = t.mock.method(Date, 'now', () => laterMs);
    const { isReady, isLive, reason = '' } = healthOf(server);
    later.mock.restore();
    assert.deepEqual({ isReady, isLive }, { isReady: false, isLive: true });
    assert.match(reason, /expired on/);
  });
}
