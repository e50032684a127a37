/** Each rule is violated by purpose-built state machines, and the check must name that rule. */
import assert from 'node:assert/strict';
import { appendFileSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { LogEntry } from '../../proto/wire/types.js';
import { RaftIOException } from '../../protocol/exceptions.js';
import type { BaseStateMachineOptions } from '../../statemachine/base-state-machine.js';
import type {
  SnapshotInfo,
  StateMachineServer,
  TransactionContext,
} from '../../statemachine/types.js';
import type { RaftStorage } from '../../storage/types.js';
import { bytes, text } from '../recording-state-machine.js';
import { checkStateMachine, type MachinePromise, StateMachineCheckError } from './index.js';
import {
  DataMachine,
  RegisterMachine,
  refuse,
  subjectOf,
} from './register-machine.test-support.js';

type MachineClass = new (options: BaseStateMachineOptions) => RegisterMachine;

const SHORT = { runs: 1, transactions: 12, settleTimeoutMs: 60_000 };

/** Tests that a state machine class violates a rule, with the expected index and message. */
function breaks(
  promise: MachinePromise,
  how: string,
  machine: MachineClass,
  message: RegExp,
  linuxOnly = false,
): void {
  const skip = linuxOnly && process.platform !== 'linux';
  test(`${promise}: ${how}`, { skip }, async () => {
    const options = promise === 'settles' ? { ...SHORT, settleTimeoutMs: 2_000 } : SHORT;
    const failure = await checkStateMachine(subjectOf(machine), options).then(
      () => assert.fail('it passes'),
      (error: unknown) => error,
    );
    assert.ok(failure instanceof StateMachineCheckError, String(failure));
    assert.equal(failure.promise, promise, failure.message);
    assert.equal(failure.seed, 1);
    assert.ok(Number.isInteger(failure.index) && failure.index >= -1);
    assert.match(failure.message, message);
    assert.match(failure.message, /The run: \{ seed: 1, runs: 1 \}/);
    // Repeating the run fails at the same index.
    const again = await checkStateMachine(subjectOf(machine), options).catch((error) => error);
    assert.deepEqual([again.promise, again.index], [promise, failure.index]);
  });
}

test('correct state machines pass, with and without state machine data', async () => {
  const plain = await checkStateMachine(subjectOf(RegisterMachine), SHORT);
  assert.deepEqual([plain.hasSnapshots, plain.hasData], [true, false]);
  const data = await checkStateMachine(subjectOf(DataMachine), SHORT);
  assert.deepEqual([data.hasSnapshots, data.hasData], [true, true]);
});

test('a state machine without snapshots is checked against the remaining rules', async () => {
  class Forgetful extends RegisterMachine {
    override takeSnapshot(): number {
      return -1;
    }
  }
  assert.equal((await checkStateMachine(subjectOf(Forgetful), SHORT)).hasSnapshots, false);
});

test('a subject whose transactions are all rejected is reported', async () => {
  const subject = { ...subjectOf(RegisterMachine), transactions: () => [bytes('no')] };
  await assert.rejects(checkStateMachine(subject, SHORT), {
    code: 'KONTIKI_INVALID_ARGUMENT',
    message: /accepts none of 1 transactions/,
  });
});

test('a machine that accepts nothing is reported with what it threw', async () => {
  const cause = refuse('no');
  class Refusing extends RegisterMachine {
    override startTransaction(): void {
      throw cause;
    }
  }
  await assert.rejects(checkStateMachine(subjectOf(Refusing), SHORT), { cause });
});

breaks(
  'deterministic',
  'the answer has chance in it',
  class extends RegisterMachine {
    override applyTransaction(context: TransactionContext): Uint8Array {
      this.add(text(context.logData));
      return bytes(String(Math.random()));
    }
  },
  /returned "0\.\d+", expected "0\.\d+"/,
);

breaks(
  'deterministic',
  'the state has the time in it',
  class extends RegisterMachine {
    override applyTransaction(context: TransactionContext): Uint8Array {
      this.add(text(context.logData));
      this.sums.set('a', performance.now());
      return bytes('done');
    }
  },
  /replied to query 0 with/,
);

breaks(
  'deterministic',
  'the leader knows more than the log says',
  class extends RegisterMachine {
    override applyTransaction(context: TransactionContext): Uint8Array {
      const sum = this.add(text(context.logData));
      return bytes(`${sum} ${context.clientRequest?.callId}`);
    }
  },
  /returned "\d+ undefined", expected "\d+ \d+"/,
);

let shared = 0;
breaks(
  'deterministic',
  'machines share what they should have each for itself',
  class extends RegisterMachine {
    override applyTransaction(): Uint8Array {
      return bytes(String(++shared));
    }
  },
  /returned .*, expected /,
);

breaks(
  'cancel-changes-nothing',
  'a cancelled transaction takes something away',
  class extends RegisterMachine {
    override cancelTransaction(): void {
      this.sums.clear();
    }
  },
  /at index \d+/,
);

breaks(
  'query-changes-nothing',
  'a query counts',
  class extends RegisterMachine {
    #asked = 0;
    override query(): Uint8Array {
      return bytes(String(this.#asked++));
    }
  },
  /replied to query 0/,
);

breaks(
  'applied-index',
  'writes do not count',
  class extends RegisterMachine {
    override applyTransactionSerial(): void {}
  },
  /lastAppliedTermIndex is \(\d+, \d+\) after the entry \(\d+, \d+\)/,
);

breaks(
  'applied-index',
  'entries that are no writes do not count',
  class extends RegisterMachine {
    override notifyTermIndexUpdated(term: number, index: number): void {
      if (this.sums.size > 0) super.notifyTermIndexUpdated(term, index);
    }
  },
  /lastAppliedTermIndex is \(0, -1\) after the entry/,
);

breaks(
  'snapshot',
  'takeSnapshot returned an index that it is not at',
  class extends RegisterMachine {
    override async takeSnapshot(): Promise<number> {
      return (await super.takeSnapshot()) + 1;
    }
  },
  /takeSnapshot returned \d+ when \d+ entries are applied/,
);

breaks(
  'snapshot',
  'the digest is another one',
  class extends RegisterMachine {
    override getLatestSnapshot(): SnapshotInfo | undefined {
      const latest = super.getLatestSnapshot();
      const digest = new Uint8Array(16);
      return latest && { ...latest, files: latest.files.map((file) => ({ ...file, digest })) };
    }
  },
  /the MD5 of .* does not match/,
);

breaks(
  'snapshot',
  'its bytes depend on more than the state',
  class extends RegisterMachine {
    protected override content(): string {
      return super.content() + ' '.repeat(1 + Math.floor(Math.random() * 1000));
    }
  },
  /write different bytes into snapshot\.\d+_\d+/,
);

breaks(
  'snapshot',
  'it changes when entries are applied',
  class extends RegisterMachine {
    override applyTransaction(context: TransactionContext): Uint8Array {
      const [file] = this.getLatestSnapshot()?.files ?? [];
      if (file !== undefined) {
        writeFileSync(file.path, ' '.repeat(file.sizeBytes));
        writeFileSync(`${file.path}.md5`, '');
      }
      return bytes(String(this.add(text(context.logData))));
    }

    override getLatestSnapshot(): SnapshotInfo | undefined {
      const latest = super.getLatestSnapshot();
      const digest = undefined;
      return latest && { ...latest, files: latest.files.map((file) => ({ ...file, digest })) };
    }
  },
  /later entries changed the snapshot at \d+/,
);

breaks(
  'snapshot',
  'what is applied while it is written gets into it',
  class extends RegisterMachine {
    override takeSnapshot(captured?: () => void): Promise<number> {
      const content = async function* (machine: { content(): string }) {
        captured?.();
        await new Promise((resolve) => setImmediate(resolve));
        yield bytes(machine.content());
      };
      return this.saveSnapshot(content(this as unknown as { content(): string }));
    }
  },
  /replied to query \d/,
);

breaks(
  'restore',
  'a part of the state is not in the snapshot',
  class extends RegisterMachine {
    protected override content(): string {
      return JSON.stringify([...this.sums].filter(([name]) => name !== 'b').sort());
    }
  },
  /replied to query 1 with error RangeError: no such name/,
);

breaks(
  'restart',
  'what it writes at its close is added to what is applied again',
  class extends RegisterMachine {
    #file = '';

    override async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
      this.#file = join(storage.rootDirectory, 'own');
      await super.initialize(server, storage);
      if (this.sums.size > 0 || !(await this.fs.exists(this.#file))) return;
      this.sums = new Map(JSON.parse(text(await this.fs.readFile(this.#file))));
    }

    override close(): void {
      writeFileSync(this.#file, this.content());
    }
  },
  /, expected /,
);

breaks(
  'install',
  'the state of the snapshot is added to that which was there',
  class extends RegisterMachine {
    protected override restore(content: Uint8Array): void {
      const before = this.sums;
      super.restore(content);
      const index = this.getLatestSnapshot()?.termIndex.index ?? -1;
      if (this.lastAppliedTermIndex.index >= index) return;
      for (const [name, sum] of before) this.sums.set(name, sum);
    }
  },
  /replied to query \d/,
);

breaks(
  'install',
  'the snapshot is not read',
  class extends RegisterMachine {
    override async reinitialize(): Promise<void> {}
  },
  /getLatestSnapshot is at|reports index/,
);

breaks(
  'install',
  'files of the snapshot are elsewhere',
  class extends RegisterMachine {
    #file = '';

    override async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
      this.#file = join(storage.rootDirectory, 'elsewhere');
      writeFileSync(this.#file, 'x');
      await super.initialize(server, storage);
    }

    override getLatestSnapshot(): SnapshotInfo | undefined {
      const latest = super.getLatestSnapshot();
      const file = { path: this.#file, sizeBytes: 1, digest: undefined };
      return latest && { ...latest, files: [...latest.files, file] };
    }
  },
  /its files cannot be sent to other servers/,
);

breaks(
  'pause',
  'the state is dropped, and its index kept',
  class extends RegisterMachine {
    override async reinitialize(): Promise<void> {
      this.sums.clear();
      await super.reinitialize();
    }
  },
  /, expected /,
);

breaks(
  'pause',
  'a file stays open',
  class extends RegisterMachine {
    #directory = '';

    override async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
      this.#directory = storage.stateMachineDirectory;
      await super.initialize(server, storage);
    }

    override pause(): void {
      openSync(join(this.#directory, 'open'), 'w');
    }
  },
  /open is still open/,
  true,
);

breaks(
  'data',
  'there is no dataApi to keep it',
  class extends RegisterMachine {
    override startTransaction(context: TransactionContext): void {
      context.stateMachineData = bytes('large');
    }
  },
  /there is no dataApi/,
);

breaks(
  'data',
  'it comes back as something else',
  class extends DataMachine {
    protected override async read(entry: LogEntry): Promise<Uint8Array> {
      return (await super.read(entry)).fill(0);
    }
  },
  /dataApi\.read returned different bytes/,
);

breaks(
  'data',
  'it comes back with another size',
  class extends DataMachine {
    protected override read(): Promise<Uint8Array> {
      return Promise.resolve(new Uint8Array(0));
    }
  },
  /dataApi\.read returned 0 bytes/,
);

breaks(
  'restart',
  'data is not kept over a restart',
  class extends DataMachine {
    protected override write(index: number, data: Uint8Array): Promise<void> {
      this.written.set(index, text(data));
      return Promise.resolve();
    }
  },
  /, expected /,
);

breaks(
  'data',
  'the first data of an index counts, though it was cut',
  class extends DataMachine {
    protected override async write(index: number, data: Uint8Array): Promise<void> {
      if (!this.written.has(index)) await super.write(index, data);
    }

    protected override truncate(): Promise<void> {
      return Promise.resolve();
    }
  },
  /at index \d+/,
);

test('unknown-input: startTransaction and query may reject a request by throwing', async () => {
  class Throwing extends RegisterMachine {
    override startTransaction(context: TransactionContext): void {
      if (!text(context.logData).startsWith('add')) throw new TypeError('what is that?');
      super.startTransaction(context);
    }
    override query(message: Uint8Array): Promise<Uint8Array> | Uint8Array {
      return text(message).length === 1 ? super.query(message) : JSON.parse(text(message));
    }
  }
  await checkStateMachine(subjectOf(Throwing), SHORT);
});

breaks(
  'unknown-input',
  'startTransaction blames the server',
  class extends RegisterMachine {
    override startTransaction(context: TransactionContext): void {
      if (!text(context.logData).startsWith('add')) throw new RaftIOException('what is that?');
    }
  },
  /startTransaction throws RaftIOException: what is that\?, which blames the server/,
);

breaks(
  'unknown-input',
  'query blames the server',
  class extends RegisterMachine {
    override query(message: Uint8Array): Promise<Uint8Array> | Uint8Array {
      if (text(message).length !== 1) throw new RaftIOException('what is that?');
      return super.query(message);
    }
  },
  /query throws RaftIOException/,
);

breaks(
  'unknown-input',
  'a refused request changes something',
  class extends RegisterMachine {
    override startTransaction(context: TransactionContext): void {
      super.startTransaction(context);
      if (context.exception !== undefined) this.sums.set('a', -1);
    }
  },
  /changed the reply to query 0/,
);

breaks(
  'accepts',
  'applyTransaction throws what ends a server',
  class extends RegisterMachine {
    override applyTransaction(): Uint8Array {
      throw new RangeError('too much');
    }
  },
  /applyTransaction throws RangeError: too much, which stops a server/,
);

breaks(
  'accepts',
  'startTransaction blames the server for a valid request',
  class extends RegisterMachine {
    override startTransaction(): void {
      throw new RaftIOException('no');
    }
  },
  /throw a plain Error or a StateMachineException to reject a request/,
);

breaks(
  'close',
  'it fails',
  class extends RegisterMachine {
    override close(): void {
      if (this.sums.size > 0) throw new RangeError('not now');
    }
  },
  /close fails with RangeError: not now/,
);

breaks(
  'close',
  'a file stays open',
  class extends RegisterMachine {
    #directory = '';

    override async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
      this.#directory = storage.rootDirectory;
      await super.initialize(server, storage);
    }

    override close(): void {
      openSync(join(this.#directory, 'journal'), 'a');
    }
  },
  /journal is still open/,
  true,
);

breaks(
  'close',
  'something is written afterwards',
  class extends RegisterMachine {
    #directory = '';

    override async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
      this.#directory = storage.rootDirectory;
      await super.initialize(server, storage);
    }

    override close(): void {
      // Repeats, since a slow process may check late; but stops, since the directory must be
      // removed.
      let left = 20;
      const writing = setInterval(() => {
        try {
          appendFileSync(join(this.#directory, 'late'), 'late');
          left -= 1;
        } catch {
          left = 0;
        }
        if (left === 0) clearInterval(writing);
      }, 5);
    }
  },
  /late changes after close has resolved/,
);

breaks(
  'settles',
  'an answer never comes',
  class extends RegisterMachine {
    override applyTransaction(): Promise<Uint8Array> {
      return new Promise(() => undefined);
    }
  },
  /applyTransaction of \d+ is not settled after 2000 ms/,
);
