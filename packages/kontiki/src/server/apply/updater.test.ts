import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMetadataEntry, createStateMachineEntry } from '../../proto/wire/index.js';
import type { LogEntry } from '../../proto/wire/types.js';
import { StateMachineException } from '../../protocol/exceptions.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import { PREVIEW } from '../../statemachine/preview.js';
import type { StateMachine, TransactionContext } from '../../statemachine/types.js';
import { RaftLogIOException } from '../../storage/errors.js';
import type { RaftLog } from '../../storage/types.js';
import { Transaction } from './transaction-context.js';
import { type ApplyResult, Updater } from './updater.js';

type Applied = Promise<Uint8Array | undefined> | Uint8Array | undefined;

/** An updater over in-memory entries; `apply` stands in for the state machine. */
class Fixture {
  readonly machine: StateMachine;
  readonly calls: string[] = [];
  readonly completed: [number, ApplyResult][] = [];
  readonly failures: Error[] = [];
  readonly updater: Updater;
  readonly entries: LogEntry[] = [];
  /** Entries that are not in the cache. */
  readonly evicted = new Set<number>();
  readonly readFailures: Error[] = [];
  readError: Error | undefined;
  wakes = 0;
  readonly turns: (() => void)[] = [];
  nowMs = 0;
  apply: (index: number) => Applied = () => undefined;

  constructor(kinds: string) {
    [...kinds].forEach((kind, index) => {
      this.entries.push(
        kind === 'm' ? createMetadataEntry(1, index, index - 1) : writeEntry(index),
      );
    });
    const log = {
      getCached: (index: number) => (this.evicted.has(index) ? undefined : this.entries[index]),
      read: async (from: number, to: number) => {
        if (this.readError !== undefined) throw this.readError;
        return this.entries.slice(from, to + 1);
      },
    } as unknown as RaftLog;
    const machine = {
      applyTransactionSerial: (context: TransactionContext) => {
        this.calls.push(`serial ${context.logEntry?.index}`);
      },
      applyTransaction: (context: TransactionContext) => {
        const index = context.logEntry?.index ?? -1;
        this.calls.push(`apply ${index}`);
        return this.apply(index);
      },
      events: {
        notifyTermIndexUpdated: (_term: number, index: number) => {
          this.calls.push(`updated ${index}`);
        },
      },
    } as unknown as StateMachine;
    this.machine = machine;
    this.updater = new Updater(log, machine, -1, {
      nowMs: () => this.nowMs,
      transactionOf: (entry) => Transaction.ofEntry(RaftPeerRole.FOLLOWER, entry),
      completed: (entry, _transaction, result) => this.completed.push([entry.index, result]),
      committed: () => undefined,
      configurationApplied: () => undefined,
      wake: () => {
        this.wakes++;
      },
      nextTick: (callback) => void this.turns.push(callback),
      readFailed: (error) => this.readFailures.push(error),
      failed: (error) => this.failures.push(error),
    });
  }
}

function writeEntry(index: number): LogEntry {
  return createStateMachineEntry({
    term: 1,
    index,
    logData: Uint8Array.of(index),
    data: undefined,
    type: 0,
    clientId: new Uint8Array(16),
    callId: index,
  });
}

test('S-2: entries are applied in order up to the commit index, each after its serial call', () => {
  const f = new Fixture('wmww');
  f.updater.setCommitIndex(2);
  assert.equal(f.updater.step(), true);
  assert.deepEqual(f.calls, ['serial 0', 'apply 0', 'updated 1', 'serial 2', 'apply 2']);
  assert.equal(f.updater.appliedIndex, 2);
  assert.equal(f.updater.step(), false);
});

test('H-4: the applied index is the end of the contiguous applied prefix', async () => {
  const f = new Fixture('www');
  let finish: (value: undefined) => void = () => undefined;
  f.apply = (index) =>
    index === 0 ? new Promise((resolve) => (finish = resolve)) : Uint8Array.of(index);
  f.updater.setCommitIndex(2);
  assert.equal(f.updater.step(), false);
  assert.equal(f.updater.appliedIndex, -1);
  assert.deepEqual(
    f.completed.map(([index]) => index),
    [1, 2],
  );
  finish(undefined);
  await Promise.resolve();
  assert.equal(f.updater.appliedIndex, 2);
  assert.equal(f.updater.step(), true);
});

test('a rejected apply and a thrown StateMachineException count as applied', async () => {
  const f = new Fixture('ww');
  const thrown = new StateMachineException(undefined, 'Error', 'no');
  f.apply = (index) => {
    if (index === 1) throw thrown;
    return Promise.reject(new RangeError('rejected'));
  };
  f.updater.setCommitIndex(1);
  f.updater.step();
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(f.updater.appliedIndex, 1);
  const failures = new Map(f.completed.map(([index, result]) => [index, result.failure]));
  assert.equal(failures.get(0)?.message, 'rejected');
  assert.equal(failures.get(1), thrown);
  assert.deepEqual(f.failures, []);
});

test('a StateMachineException of another copy of the package counts as one', () => {
  const f = new Fixture('ww');
  f.apply = (index) => {
    if (index === 0) throw Object.assign(new Error('no'), { code: 'RAFT_STATE_MACHINE' });
    return undefined;
  };
  f.updater.setCommitIndex(1);
  f.updater.step();
  assert.deepEqual(f.failures, []);
  assert.equal(f.updater.appliedIndex, 1);
});

test('slow applies yield to other work', () => {
  const f = new Fixture('wwwwww');
  f.apply = () => {
    f.nowMs += 5;
    return undefined;
  };
  f.updater.setCommitIndex(5);
  while (f.updater.step());
  assert.equal(f.updater.appliedIndex, 1, 'however often it is called in this turn');
  f.turns.shift()?.();
  while (f.updater.step());
  assert.equal(f.updater.appliedIndex, 3);
});

test('nothing is applied after finish has called back', async () => {
  const f = new Fixture('www');
  f.updater.setCommitIndex(1);
  const finished = new Promise<void>((resolve) => f.updater.finish(resolve));
  f.updater.step();
  await finished;
  f.updater.setCommitIndex(2);
  f.updater.step();
  assert.equal(f.updater.appliedIndex, 1);
});

test('a result that is not bytes is an application error', async () => {
  const f = new Fixture('wwww');
  const answers = ['text', null, Promise.resolve(7), Promise.resolve(null)];
  f.apply = (index) => answers[index] as never;
  f.updater.setCommitIndex(3);
  f.updater.step();
  await new Promise((resolve) => setImmediate(resolve));
  const results = f.completed.sort(([a], [b]) => a - b).map(([, { failure }]) => failure?.name);
  assert.deepEqual(results, ['TypeError', undefined, 'TypeError', undefined]);
  assert.deepEqual([f.updater.appliedIndex, f.failures], [3, []]);
});

test('any other throw is fatal, and nothing more is applied', () => {
  const f = new Fixture('www');
  f.apply = (index) => {
    if (index === 1) throw new TypeError('fatal');
    return undefined;
  };
  f.updater.setCommitIndex(2);
  f.updater.step();
  f.updater.step();
  assert.match(
    f.failures[0]?.message ?? '',
    /^applying entry 1 failed: fatal\. This is fatal, because .* throw a StateMachineException/,
  );
  assert.equal(f.updater.appliedIndex, 0);
  assert.equal(f.calls.includes('apply 2'), false);
});

test('entries evicted from the cache are read from the log and then applied', async () => {
  const f = new Fixture('wwww');
  f.evicted.add(1).add(2);
  f.updater.setCommitIndex(3);
  f.updater.step();
  assert.equal(f.updater.appliedIndex, 0);
  await Promise.resolve();
  assert.equal(f.wakes, 1);
  f.updater.step();
  assert.equal(f.updater.appliedIndex, 3);
});

test('S-4: a job waits for applies in flight, and none starts while it runs', async () => {
  const f = new Fixture('ww');
  let finish: (value: undefined) => void = () => undefined;
  f.apply = () => new Promise((resolve) => (finish = resolve));
  f.updater.setCommitIndex(0);
  f.updater.step();
  let held = false;
  let end: () => void = () => undefined;
  const job = () => {
    held = true;
    return new Promise<void>((resolve) => (end = resolve));
  };
  f.updater.exclusive(job, () => assert.fail('dropped'));
  f.updater.setCommitIndex(1);
  f.updater.step();
  assert.equal(held, false);
  finish(undefined);
  await Promise.resolve();
  f.updater.step();
  assert.equal(held, true);
  assert.equal(f.calls.includes('apply 1'), false);
  end();
  await new Promise((resolve) => setImmediate(resolve));
  f.updater.step();
  assert.equal(f.calls.includes('apply 1'), true);
});

test('applies continue after a snapshot that an exclusive job loads', async () => {
  const f = new Fixture('wwww');
  f.updater.setCommitIndex(0);
  f.updater.step();
  f.updater.exclusive(
    async () => f.updater.reload(2),
    () => assert.fail('dropped'),
  );
  f.updater.step();
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(f.updater.appliedIndex, 2);
  f.updater.setCommitIndex(3);
  f.updater.step();
  assert.equal(f.updater.appliedIndex, 3);
  assert.equal(f.calls.includes('apply 1'), false);
  assert.throws(() => f.updater.reload(9), { message: /while entries are applied/ });
});

test('the called index does not decrease while entries are reapplied after a pause', async () => {
  const f = new Fixture('wwwww');
  f.updater.setCommitIndex(4);
  f.updater.step();
  for (const resumedAt of [1, 2]) {
    f.updater.exclusive(
      async () => f.updater.pause(),
      () => assert.fail('it did not fail'),
    );
    f.updater.step();
    await new Promise(setImmediate);
    f.updater.resume(resumedAt);
    assert.equal(f.updater.appliedIndex, resumedAt);
    assert.equal(f.updater.calledIndex, 4);
    f.apply = (index) => {
      f.nowMs += 10;
      return Uint8Array.of(index);
    };
    f.updater.step();
    assert.ok(f.updater.appliedIndex < 4);
  }
});

test('an exclusive job of an updater that failed is dropped', async () => {
  const f = new Fixture('w');
  f.apply = () => {
    throw new Error('broken');
  };
  f.updater.setCommitIndex(0);
  f.updater.step();
  let dropped = false;
  f.updater.exclusive(
    () => assert.fail('run'),
    () => {
      dropped = true;
    },
  );
  f.updater.step();
  assert.equal(dropped, true);
});

test('a paused updater that finishes drops its queued and later jobs', async () => {
  const f = new Fixture('w');
  let dropped = 0;
  const never = (): Promise<void> => Promise.reject(new Error('it ran'));
  f.updater.exclusive(
    async () => f.updater.pause(),
    () => undefined,
  );
  f.updater.step();
  await new Promise(setImmediate);
  f.updater.exclusive(never, () => dropped++);
  f.updater.step();
  assert.equal(dropped, 0);
  f.updater.finish(() => undefined);
  f.updater.step();
  assert.equal(dropped, 1);
  f.updater.exclusive(never, () => dropped++);
  f.updater.step();
  assert.equal(dropped, 2);
});

test('the updater yields early for a slow state machine, but not for a fast one', () => {
  const slow = new Fixture('w'.repeat(100));
  slow.apply = () => {
    slow.nowMs += 100;
    return undefined;
  };
  slow.updater.setCommitIndex(99);
  slow.updater.step();
  assert.equal(slow.completed.length, 1);
  assert.equal(slow.turns.length, 1);
  slow.turns.shift()?.();
  slow.apply = () => undefined;
  slow.updater.step();
  assert.equal(slow.completed.length, 100);
});

/** A system error, wrapped as the log reports it. */
function systemError(code: string): Error {
  const cause = Object.assign(new Error(code), { code });
  return new RaftLogIOException(`read: ${code}`, { cause });
}

test('the updater has no deadline once a failed read is no longer needed', async () => {
  const f = new Fixture('w');
  f.evicted.add(0);
  f.readError = systemError('EMFILE');
  f.updater.setCommitIndex(0);
  f.updater.step();
  await new Promise(setImmediate);
  let isPaused = false;
  const pause = async () => {
    isPaused = true;
    f.updater.pause();
  };
  f.updater.exclusive(pause, () => undefined);
  f.updater.step();
  await new Promise(setImmediate);
  f.nowMs = 1000;
  f.updater.step();
  assert.deepEqual([isPaused, f.updater.deadlineMs], [true, Number.POSITIVE_INFINITY]);
});

test('a read is retried after resource exhaustion, but not after a disk failure', async () => {
  const f = new Fixture('ww');
  f.evicted.add(0).add(1);
  f.readError = systemError('EMFILE');
  f.updater.setCommitIndex(0);
  const turn = async () => {
    f.updater.step();
    await new Promise(setImmediate);
    f.updater.step();
  };
  await turn();
  await turn();
  assert.deepEqual([f.readFailures.length, f.failures.length], [1, 0]);
  assert.equal(f.updater.deadlineMs, 1000);
  f.nowMs = 1000;
  f.readError = undefined;
  await turn();
  assert.deepEqual([f.completed.length, f.updater.deadlineMs], [1, Number.POSITIVE_INFINITY]);
  f.readError = systemError('EIO');
  f.updater.setCommitIndex(1);
  await turn();
  assert.deepEqual([f.readFailures.length, f.failures], [1, [f.readError]]);
});

test('a close does not wait for a disk that may recover', async () => {
  const f = new Fixture('w');
  f.evicted.add(0);
  f.readError = systemError('EMFILE');
  f.updater.setCommitIndex(0);
  f.updater.step();
  await new Promise(setImmediate);
  let isOver = false;
  f.updater.finish(() => {
    isOver = true;
  });
  f.updater.step();
  await new Promise(setImmediate);
  f.updater.step();
  assert.deepEqual([isOver, f.failures.length], [true, 1]);
});

test('sequential applies follow each other within the time of one step', async () => {
  const f = new Fixture('wwwww');
  Object.assign(f.machine, { sequentialApplies: true });
  f.apply = async () => {
    f.nowMs += 3;
  };
  f.updater.setCommitIndex(4);
  f.updater.step();
  assert.equal(f.updater.calledIndex, 0);
  await new Promise(setImmediate);
  assert.equal(f.updater.appliedIndex, 2);
});

test('a state machine is shown each write once, and a bounded number ahead', () => {
  const f = new Fixture(`wm${'w'.repeat(200)}`);
  const shown: number[] = [];
  Object.assign(f.machine, { [PREVIEW]: (data: Uint8Array) => shown.push(data[0]!) });
  f.updater.step();
  f.updater.step();
  assert.deepEqual([shown.slice(0, 2), shown.length], [[0, 2], 127]);
});
