import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Loan, loanOf } from '#src/common/loans.js';
import { NULL_LOGGER } from '#src/common/logger.js';
import {
  BaseStateMachine,
  createGroup,
  createPeer,
  type LogEntry,
  RaftClient,
  RaftGroupId,
  type RaftOptions,
  RaftServer,
  type TransactionContext,
} from '#src/index.js';
import { findFreePorts } from '#src/testing/process/index.js';

const WRITES = 90;
const IN_FLIGHT = 6;

/** A value that is filled with its number. Every fifth is small. */
const contentOf = (n: number) => Buffer.alloc(n % 5 === 0 ? 100 : 150_000 + n, n);
const isIntact = (bytes: Uint8Array, n: number) => contentOf(n).subarray(1).equals(bytes);

/** Looks at its data as late as it may. Its delays vary, so that each holder is the last once. */
class SlowMachine extends BaseStateMachine {
  readonly applied: Uint8Array[] = [];
  readonly damage: string[] = [];
  readonly kept = new Map<number, Uint8Array>();
  /** The lent buffers that `read` has returned, and that the server has not given back. */
  readonly unreturnedReads = new Set<Uint8Array>();
  lentReads = 0;
  readonly #borrowsData: boolean;
  readonly #phase: number;

  constructor(borrowsData: boolean, phase: number) {
    super();
    this.#borrowsData = borrowsData;
    this.#phase = phase;
  }

  override get dataApi() {
    return {
      borrowsData: this.#borrowsData,
      write: async ({ index, data = new Uint8Array(0) }: LogEntry, context: TransactionContext) => {
        const n = context.logData[0] ?? 0;
        this.kept.set(index, this.#borrowsData ? Buffer.from(data) : data);
        if (n % 7 === this.#phase) await sleep(30);
        if (!isIntact(data, n)) this.damage.push(`write of ${n}`);
      },
      read: async ({ index }: LogEntry, context: TransactionContext | undefined) => {
        const data = this.kept.get(index) ?? new Uint8Array(0);
        return this.#borrowsData ? (context?.stateMachineData ?? this.#lend(data)) : data;
      },
      flush: async () => undefined,
      truncate: async () => undefined,
    };
  }

  /** A copy in a buffer that is reused, as a datanode reads it. */
  #lend(data: Uint8Array): Uint8Array {
    const copy = new Uint8Array(data);
    this.lentReads++;
    this.unreturnedReads.add(copy);
    Loan.start(copy.buffer, () => this.unreturnedReads.delete(copy));
    loanOf(copy)?.handOver();
    return copy;
  }

  override startTransaction(context: TransactionContext): void {
    context.stateMachineData = context.logData.subarray(1);
    context.logData = context.logData.subarray(0, 1);
  }

  override async applyTransaction({ logData, stateMachineData }: TransactionContext) {
    const n = logData[0] ?? 0;
    this.applied.push(logData);
    if (n % 4 === 0) await sleep(20);
    if (stateMachineData && !isIntact(stateMachineData, n)) this.damage.push(`apply of ${n}`);
    return undefined;
  }

  override query(): Uint8Array {
    return new Uint8Array(0);
  }

  override takeSnapshot(): number {
    return -1;
  }
}

/** Writes through three servers, while buffers are overwritten as soon as they are given back. */
async function run(t: TestContext, borrowsData: boolean, options: RaftOptions = {}) {
  const start = Loan.start;
  const counts = { lent: 0, returned: 0 };
  const ended = new WeakSet<Loan>();
  const lateCalls: string[] = [];
  for (const name of ['retain', 'release'] as const) {
    const method = Loan.prototype[name];
    t.mock.method(Loan.prototype, name, function (this: Loan) {
      if (ended.has(this)) lateCalls.push(new Error(name).stack ?? name);
      return method.call(this);
    });
  }
  t.mock.method(Loan, 'start', (buffer: ArrayBufferLike, giveBack: () => void) => {
    counts.lent++;
    start(buffer, () => {
      counts.returned++;
      ended.add(loanOf(new Uint8Array(buffer)) as Loan);
      new Uint8Array(buffer).fill(0xee);
      giveBack();
    });
  });
  const directory = await mkdtemp(join(tmpdir(), 'kontiki-borrowed-'));
  const ports = await findFreePorts(3);
  const peers = ports.map((port, i) => createPeer({ id: `n${i}`, address: `127.0.0.1:${port}` }));
  const group = createGroup(RaftGroupId.parse(randomUUID()), peers);
  const machines = peers.map((_, i) => new SlowMachine(borrowsData, i));
  const servers = peers.map(({ id }, i) =>
    RaftServer.create({
      ...{ id, groups: [group], stateMachineRegistry: () => machines[i], logger: NULL_LOGGER },
      options: {
        'raft.server.storage.dir': join(directory, id),
        'raft.server.rpc.timeout.min': '5s',
        'raft.server.rpc.timeout.max': '6s',
        'raft.server.rpc.first-election.timeout.min': '200ms',
        'raft.server.rpc.first-election.timeout.max': '500ms',
        ...options,
      },
    }),
  );
  const client = RaftClient.create({ group, logger: NULL_LOGGER });
  t.after(async () => {
    await client.close();
    await Promise.all(servers.map((server) => server.close()));
    await rm(directory, { recursive: true });
  });
  let next = 0;
  const writeUpTo = async (end: number) => {
    while (next < end) await client.async().send(contentOf(next++));
  };
  const load = (end: number) =>
    Promise.all(Array.from({ length: IN_FLIGHT }, () => writeUpTo(end)));
  // The third server has to catch up, partly from the log's cache.
  await Promise.all(servers.slice(0, 2).map((server) => server.start()));
  await load(WRITES / 3);
  await Promise.all([servers[2]?.start(), load((2 * WRITES) / 3)]);
  while (machines.some(({ applied }) => applied.length < next)) await sleep(10);
  await load(WRITES);
  while (machines.some(({ applied }) => applied.length < WRITES)) await sleep(10);
  for (const { applied, damage, kept } of machines) {
    assert.deepEqual(damage, []);
    assert.deepEqual([...Buffer.concat(applied)], [...new Array(WRITES).keys()], 'kept log data');
    assert.ok([...kept.values()].every((data) => isIntact(data, data[0] ?? 0)));
  }
  assert.deepEqual(lateCalls, [], 'calls on a loan that has ended');
  return { ...counts, machines };
}

for (const [how, options] of [
  ['by default', {}],
  [
    'with threads',
    { 'raft.grpc.server.worker-group.size': 1, 'raft.grpc.client.worker-group.size': 1 },
  ],
  ['if the cache of the log is full', { 'raft.server.log.segment.cache.size.max': '400KB' }],
  ['if the log caches no data', { 'raft.server.log.statemachine.data.caching.enabled': true }],
] as const) {
  test(`borrowed data stays valid while anyone needs it, ${how}`, async (t) => {
    const { lent, returned } = await run(t, true, options);
    // The leader gets most writes in lent buffers. The followers' number depends on batching.
    assert.ok(lent > WRITES / 2, `${lent} buffers were lent`);
    assert.ok(returned > lent / 2, `${returned} of ${lent} buffers were returned`);
  });
}

test('the lent buffers of `read` come back once the follower has their data', async (t) => {
  const { machines } = await run(t, true, {
    'raft.server.log.statemachine.data.caching.enabled': true,
  });
  const lentReads = machines.reduce((sum, machine) => sum + machine.lentReads, 0);
  const unreturned = () => machines.reduce((sum, one) => sum + one.unreturnedReads.size, 0);
  assert.ok(lentReads >= WRITES / 3, `${lentReads} reads returned a lent buffer`);
  // A stream that fails leaves its buffers to the garbage collector. The others all come back.
  assert.ok(lentReads - unreturned() >= WRITES / 3, `${unreturned()} of ${lentReads} are missing`);
});

test('a state machine that does not borrow its data may keep it', async (t) => {
  const { lent, returned } = await run(t, false);
  // Only the first large messages of each of the three streams are lent, and they are copied.
  assert.ok(lent >= 3 && lent <= 3 * IN_FLIGHT, `${lent} buffers were lent`);
  assert.equal(returned, lent);
});
