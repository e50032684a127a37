import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { NULL_LOGGER } from '../../../common/logger.js';
import { nodeRuntime } from '../../../runtime/node-runtime.js';
import { eventually } from '../../../testing/eventually.js';
import { TEST_LIMITS } from '../../conformance/harness.test-support.js';
import { GrpcTransport } from '../../grpc/transport.js';
import { canShareSockets } from '../accepting.js';
import type { ThreadLink } from '../thread-link.js';
import { type HomeSocket, MovablePort } from './movable-port.js';
import type { MovableContext } from './pool-member.js';

const FIVE_MINUTES_MS = 300_000;

/** A port whose two threads continue to serve, as they do for the outgoing traffic of a leader. */
function setUp(home?: HomeSocket) {
  const serving = [{}, {}] as [ThreadLink, ThreadLink];
  const state = { nowMs: 0, port: 0, attempts: 0, warnings: 0, moves: 0 };
  const failing = new Set<ThreadLink>();
  const base = nodeRuntime();
  const context = {
    pool: { serving },
    runtime: { ...base, clock: { ...base.clock, nowMs: () => state.nowMs } },
    logger: { ...NULL_LOGGER, log: () => void state.warnings++ },
    pauseMsMax: 1_000,
  } as unknown as MovableContext;
  const port = new MovablePort(
    {
      home,
      port: () => state.port,
      createListener: (thread) => ({ thread, isAlive: true, retire() {}, async close() {} }),
      listen: async ({ thread }) => {
        state.attempts++;
        if (failing.has(thread)) throw new Error('EAGAIN');
      },
    },
    context,
  );
  /** A check of the pool, which finds bulk traffic on the main thread. */
  const checkAt = async (nowMs: number): Promise<void> => {
    state.nowMs = nowMs;
    if (port.isMovable) port.planMove(serving[0], () => state.moves++);
    port.follow();
    await nextTurn();
  };
  return { serving, state, failing, port, checkAt };
}

describe('a port that threads have failed to serve', () => {
  for (const failures of [1, 2]) {
    it(`tries again every five minutes, if ${failures} of 2 threads have failed`, async () => {
      const { serving, state, failing, port, checkAt } = setUp();
      for (const thread of serving.slice(0, failures)) failing.add(thread);
      for (const round of [0, 1]) {
        await checkAt(round * FIVE_MINUTES_MS);
        await checkAt((round + 1) * FIVE_MINUTES_MS - 1);
        assert.equal(state.attempts, 2 + round * failures);
      }
      failing.clear();
      state.moves = 0;
      await checkAt(2 * FIVE_MINUTES_MS);
      assert.deepEqual([port.accepting.size, state.moves, state.warnings], [2, 1, 1]);
      await checkAt(4 * FIVE_MINUTES_MS);
      assert.equal(state.attempts, 2 + 2 * failures);
    });
  }

  const skip = !canShareSockets() && 'threads cannot share a port here';
  it("tries again if only the main thread's copy of the socket has failed", { skip }, async () => {
    const server = new GrpcTransport().createServer({
      ...{ host: '127.0.0.1', port: 0, tls: undefined, limits: TEST_LIMITS },
    });
    await server.listen();
    const { state, port, checkAt } = setUp({
      descriptor: server.descriptor,
      stopAccepting: () => server.stopAccepting(),
      acceptWith: (socket) => server.listen({ socket }),
    });
    try {
      // The child process returns no copy, because it is given the wrong port.
      await checkAt(0);
      await eventually('a warning', () => state.warnings === 1);
      assert.deepEqual([port.accepting.size, port.isMovable], [2, false]);
      state.port = server.address.port;
      await checkAt(FIVE_MINUTES_MS);
      await eventually('a move', () => state.moves > 0);
      assert.deepEqual([state.attempts, server.descriptor], [2, undefined]);
    } finally {
      await port.close(0, () => server.close(0));
    }
  });
});
