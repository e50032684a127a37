import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { ProcessMember } from './members.js';
import { MixedCluster } from './mixed-cluster.js';
import { messagesOf, type Side } from './proxy/exchange.js';
import { valueAt } from './proxy/normal-form.js';
import { RecordingProxy } from './proxy/recording-proxy.js';

/** One is enough, unless the machine stops the I/O thread, too. */
const BLOCKS_MAX = 20;

describe('a kontiki leader whose thread is blocked, in a group of kontiki, java, java', () => {
  it('has heartbeats sent by an I/O thread, and java answers them', async () => {
    const proxy = new RecordingProxy();
    const cluster = await MixedCluster.start({
      kinds: ['kontiki', 'java', 'java'],
      leader: 'm0',
      ownProcesses: true,
      ownProperties: { m0: { 'raft.grpc.client.worker-group.size': '1' } },
      proxy,
    });
    /** The call ids of heartbeats to a server, or of all its successful replies. */
    const callsOf = (server: string, side: Side): readonly number[] => {
      const head = side === 'client' ? 'serverRequest' : 'serverReply';
      return proxy.exchanges
        .filter((exchange) => exchange.server === server && exchange.method === 'appendEntries')
        .flatMap((exchange) => messagesOf(exchange, side))
        .filter((message) =>
          side === 'client'
            ? valueAt(message, 'entries') === undefined
            : valueAt(message, head, 'success') === true,
        )
        .map((message) => Number(valueAt(message, head, 'callId') ?? 0));
    };
    /** The I/O thread repeats one call id, while the leader itself uses each only once. */
    const repeatedTo = (server: string): number | undefined =>
      callsOf(server, 'client').find((call, at, calls) => calls.indexOf(call) < at);
    try {
      assert.equal(await cluster.waitForLeader(), 'm0');
      const { term } = await cluster.waitForAgreement();
      for (const server of ['m1', 'm2']) {
        for (let blocks = 0; repeatedTo(server) === undefined; blocks++) {
          assert.ok(blocks < BLOCKS_MAX, `nothing was sent to ${server} for the leader`);
          await (cluster.member('m0') as ProcessMember).block(1000);
        }
        const call = repeatedTo(server);
        await cluster.waitFor(`answers of ${server}`, () => {
          const answers = callsOf(server, 'server').filter((one) => one === call);
          return answers.length > 1 || undefined;
        });
      }
      assert.equal((await cluster.waitForAgreement()).term, term);
    } finally {
      await cluster.close();
      await proxy.close();
    }
  });
});
