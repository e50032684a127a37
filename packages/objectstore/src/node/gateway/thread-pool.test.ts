import { deepEqual, equal } from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { NULL_LOGGER } from 'kontiki';
import { Channel } from '../../rpc/channel.js';
import { type GatewayMember, s3SettingsOf } from '../../s3/index.js';
import type { ThreadPlatform } from './platform.js';
import type { Conditions } from './protocol.js';
import { ThreadPool, type ThreadPoolOptions } from './thread-pool.js';

const idleMachine = () => ({
  busy: 0,
  /** The system refuses threads beyond this number. */
  mostThreads: Number.POSITIVE_INFINITY,
  /** Whether the clients of a retiring thread stay, as those that listen to events do. */
  clientsStay: false,
  threads: 0,
  refusals: 0,
  /** What the threads were last told to divide the limits by. */
  divisor: 0,
  /** Whether the memory of ended threads is about to be returned. */
  isReturningMemory: false,
});

/** A pool of up to four threads that the test plays, with checks that the test gives. */
async function startPool() {
  const due = new Set<() => void>();
  const schedule = (_ms: number, run: () => void) => {
    due.add(run);
    return { cancel: () => void due.delete(run) };
  };
  const timers = { schedule, defer: queueMicrotask };
  const machine = idleMachine();
  const loadOf = (connections: number) => ({ busy: machine.busy, requests: 1, connections });
  const start: ThreadPlatform['start'] = ({ onMessage, onExit }) => {
    if (machine.threads >= machine.mostThreads) {
      machine.refusals++;
      throw new Error('the system refused a new thread');
    }
    machine.threads++;
    let isRetiring = false;
    const handlers = {
      start: () => undefined,
      check({ threads }: Conditions) {
        machine.divisor = threads;
        return loadOf(isRetiring && !machine.clientsStay ? 0 : 10);
      },
      retire() {
        isRetiring = true;
      },
      close: () => undefined,
    };
    const channel = new Channel({ post: onMessage, timers, handlers, onFailure: onExit as never });
    const exit = (): void => {
      machine.threads--;
      onExit(undefined);
    };
    return { post: (batch) => channel.receive(batch), kill: () => queueMicrotask(exit) };
  };
  const freedMemory = () => ({
    schedule: () => Object.assign(machine, { isReturningMemory: true }),
    cancel: () => Object.assign(machine, { isReturningMemory: false }),
  });
  const pool = new ThreadPool({
    platform: {
      ...{ accepting: 'sharedSocket', start, freedMemory },
      ...{ busy: () => machine.busy, spareCores: () => 1 },
    },
    runtime: { timers },
    logger: NULL_LOGGER,
    settings: s3SettingsOf({ threads: 4 }),
    setup: () => ({}),
    conditions: () => ({}),
  } as ThreadPoolOptions);
  const own: Partial<GatewayMember> = {
    descriptor: () => 3,
    takeLoad: () => loadOf(10),
    shed: () => undefined,
    divideLimits: () => undefined,
    countFailedThread: () => undefined,
    setAccepting: async () => undefined,
  };
  await pool.start(own as GatewayMember);
  const run = async (busy: number, checks: number): Promise<void> => {
    machine.busy = busy;
    for (let n = 0; n < checks; n++) {
      for (const check of [...due]) if (due.delete(check)) check();
      await settle();
    }
  };
  return { pool, machine, own, run, serving: () => pool.team.threads?.() };
}

describe('a pool whose threads end', () => {
  it('returns their memory to the system, unless the load returns or it is closing', async () => {
    const { pool, machine, run } = await startPool();
    await run(1, 20);
    equal(machine.isReturningMemory, false);
    await run(0, 125);
    equal(machine.isReturningMemory, true);
    await run(1, 20);
    equal(machine.isReturningMemory, false);
    await pool.close();
    deepEqual([machine.threads, machine.isReturningMemory], [0, false]);
  });
});

describe('a pool that cannot start all the threads that its load asks for', () => {
  it('divides the limits among those that run, and ends them when calm', async () => {
    const { machine, run } = await startPool();
    machine.mostThreads = 3;
    for (let burst = 0; burst < 3; burst++) {
      await run(1, 1000);
      deepEqual([machine.threads, machine.divisor], [3, 3]);
      await run(0, 125);
      equal(machine.threads, 0);
    }
  });

  it('tries again while the load lasts, and not afterwards', async () => {
    const { machine, run } = await startPool();
    machine.mostThreads = 0;
    await run(1, 20);
    await run(0, 125);
    machine.refusals = 0;
    await run(0, 2000);
    equal(machine.refusals, 0);
    await run(1, 20);
    machine.mostThreads = 4;
    await run(1, 620);
    equal(machine.threads, 4);
  });

  it('retires its threads also if retired ones with clients leave no room for more', async () => {
    const { machine, run, serving } = await startPool();
    machine.clientsStay = true;
    for (const checks of [4, 12, 12]) {
      await run(1, checks);
      await run(0, 125);
    }
    deepEqual([machine.threads, serving()], [8, 0]);
  });
});

describe('the main thread of a pool that shares its socket', () => {
  it('tries again to leave the connections to the threads after a failure', async () => {
    const { own, run } = await startPool();
    const calls: boolean[] = [];
    own.setAccepting = async (isAccepting) => {
      if (calls.push(isAccepting) <= 2) throw new Error('no child process can run');
    };
    await run(1, 100);
    deepEqual(calls, [false]);
    await run(1, 3000);
    await run(0, 125);
    deepEqual(calls, [false, false, false, true]);
  });
});
