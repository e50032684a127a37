/** Authorization by a certificate's extended key usage, when no setting lists allowed names. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Logger } from '#src/common/logger.js';
import { AccessDeniedException } from '#src/protocol/exceptions.js';
import { call, open, TEST_LIMITS } from '#src/rpc/conformance/harness.test-support.js';
import { GrpcTransport } from '#src/rpc/grpc/transport.js';
import { Paths } from '#src/rpc/ratis/server/method-paths.js';
import { StatusCode } from '#src/rpc/transport.js';
import type { CertificateUsage } from '#src/runtime/certificates.js';
import { clientOf, issue, startServers } from './access.test-support.js';

const FOR_CLIENTS: readonly CertificateUsage[] = ['client'];
const FOR_BOTH: readonly CertificateUsage[] = ['server', 'client'];
const FOR_ANYTHING: readonly CertificateUsage[] = [];

/** A server's status for a call and a stream from a peer with this certificate. */
async function asPeer(
  t: TestContext,
  address: string,
  usages: readonly CertificateUsage[],
): Promise<readonly StatusCode[]> {
  const tls = issue('intruder', usages);
  const channel = new GrpcTransport().createChannel(address, { tls, limits: TEST_LIMITS });
  t.after(() => new Promise<void>((resolve) => channel.close(0, resolve)));
  const { listener, stream } = open(channel, Paths.appendEntries);
  stream.halfClose();
  const vote = await call(channel, Paths.requestVote, Buffer.alloc(0));
  return [vote.status.code, (await listener.ended()).code];
}

for (const threads of [0, 1]) {
  const where = threads === 0 ? 'in the calling thread' : 'in a thread';
  test(`client certificates do not authorize peers or administrators, ${where}`, async (t) => {
    const warnings: string[] = [];
    const logger: Logger = {
      isEnabled: (level) => level === 'warn',
      log: (level, text) => {
        if (level === 'warn') warnings.push(text);
      },
    };
    const options = { 'raft.grpc.server.worker-group.size': threads };
    const { group, servers } = await startServers(t, 1, () => ({ options, logger }));
    const address = group.peers[0]?.address ?? '';

    const app = clientOf(t, group, 'app', FOR_CLIENTS);
    assert.equal((await app.io().send('a')).success, true);
    await assert.rejects(app.groupManagement('n0').list(), (error) => {
      assert.ok(error instanceof AccessDeniedException, String(error));
      assert.match(error.message, /for clients only; have kontiki\.access\.administrators name it/);
      return true;
    });
    const { PERMISSION_DENIED, UNAVAILABLE } = StatusCode;
    const denied = [PERMISSION_DENIED, PERMISSION_DENIED];
    assert.deepEqual(await asPeer(t, address, FOR_CLIENTS), denied);
    assert.match(warnings.join('\n'), /refused intruder at 127\.0\.0\.1 as peer: .*access\.peers/);

    for (const usages of [FOR_BOTH, FOR_ANYTHING]) {
      const operator = clientOf(t, group, 'operator', usages);
      assert.equal((await operator.groupManagement('n0').list()).groupIds.length, 1);
      const codes = await asPeer(t, address, usages);
      assert.ok(!codes.includes(PERMISSION_DENIED) && !codes.includes(UNAVAILABLE), String(codes));
    }
    // A certificate without client usage fails the TLS handshake.
    assert.deepEqual(await asPeer(t, address, ['server']), [UNAVAILABLE, UNAVAILABLE]);

    // A setting, once given, decides regardless of the certificate's usage.
    const set = (names: string | undefined) =>
      servers[0]?.reconfiguration.reconfigureProperty('kontiki.access.administrators', names);
    for (const names of ['app', '*']) {
      set(names);
      assert.equal((await app.groupManagement('n0').list()).groupIds.length, 1, names);
    }
    for (const names of ['', undefined]) {
      set(names);
      await assert.rejects(app.groupManagement('n0').list(), AccessDeniedException, names);
    }
  });
}
