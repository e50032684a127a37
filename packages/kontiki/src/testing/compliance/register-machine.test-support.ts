import type { LogEntry } from '../../proto/wire/types.js';
import { StateMachineException } from '../../protocol/exceptions.js';
import {
  BaseStateMachine,
  type BaseStateMachineOptions,
} from '../../statemachine/base-state-machine.js';
import type {
  StateMachineDataApi,
  StateMachineServer,
  TransactionContext,
} from '../../statemachine/types.js';
import { join } from '../../storage/paths.js';
import type { RaftStorage } from '../../storage/types.js';
import { bytes, text } from '../recording-state-machine.js';
import type { StateMachineSubject } from './index.js';

const COMMAND = /^add ([a-c]) (\d+)$/;

export function refuse(message: string): StateMachineException {
  return new StateMachineException(undefined, 'RangeError', message);
}

/** Keeps sums by name: `add a 3`. Follows every rule; the tests break one at a time. */
export class RegisterMachine extends BaseStateMachine {
  protected sums = new Map<string, number>();

  override startTransaction(context: TransactionContext): void {
    if (!COMMAND.test(text(context.logData))) context.exception = refuse('no such command');
  }

  override applyTransaction(
    context: TransactionContext,
  ): Promise<Uint8Array | undefined> | Uint8Array | undefined {
    return bytes(String(this.add(text(context.logData))));
  }

  protected add(command: string): number {
    const [, name = '', number] = COMMAND.exec(command) ?? [];
    const sum = (this.sums.get(name) ?? 0) + Number(number);
    this.sums.set(name, sum);
    return sum;
  }

  override query(message: Uint8Array): Promise<Uint8Array> | Uint8Array {
    const sum = this.sums.get(text(message));
    if (sum === undefined) throw refuse('no such name');
    return bytes(String(sum));
  }

  protected content(): string {
    return JSON.stringify([...this.sums].sort());
  }

  override takeSnapshot(_captured?: () => void): Promise<number> | number {
    return this.saveSnapshot(bytes(this.content()));
  }

  protected override restore(content: Uint8Array): void {
    this.sums = new Map(JSON.parse(text(content)));
  }
}

/** A RegisterMachine that stores its commands as state machine data. */
export class DataMachine extends RegisterMachine {
  protected directory = '';
  protected readonly written = new Map<number, string>();

  override async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
    this.directory = join(storage.rootDirectory, 'commands');
    await this.fs.mkdir(this.directory, { recursive: true });
    for (const { name } of await this.fs.list(this.directory)) {
      this.written.set(Number(name), text(await this.fs.readFile(this.pathOf(Number(name)))));
    }
    await super.initialize(server, storage);
  }

  protected pathOf(index: number): string {
    return join(this.directory, String(index));
  }

  override startTransaction(context: TransactionContext): void {
    super.startTransaction(context);
    context.stateMachineData = context.logData;
    context.logData = bytes('see beside');
  }

  override applyTransaction(context: TransactionContext): Uint8Array {
    return bytes(String(this.add(this.written.get(context.logEntry?.index ?? -1) ?? '')));
  }

  protected async write(index: number, data: Uint8Array): Promise<void> {
    this.written.set(index, text(data));
    const file = await this.fs.open(this.pathOf(index), 'w');
    await file.writev([data], 0);
    await file.close();
  }

  protected read(entry: LogEntry): Promise<Uint8Array> {
    return Promise.resolve(bytes(this.written.get(entry.index) ?? ''));
  }

  protected async truncate(index: number): Promise<void> {
    for (const known of [...this.written.keys()]) {
      if (known < index) continue;
      this.written.delete(known);
      await this.fs.unlink(this.pathOf(known));
    }
  }

  override get dataApi(): StateMachineDataApi {
    return {
      write: (entry, context) =>
        this.write(entry.index, entry.data ?? context.stateMachineData ?? new Uint8Array(0)),
      read: (entry) => this.read(entry),
      flush: () => Promise.resolve(),
      truncate: (index) => this.truncate(index),
    };
  }
}

type MachineClass = new (options: BaseStateMachineOptions) => BaseStateMachine;

/** A subject for a class that accepts the commands of RegisterMachine. */
export function subjectOf(machine: MachineClass): StateMachineSubject {
  return {
    create: ({ fileSystem }) => new machine({ fs: fileSystem }),
    *transactions(random) {
      for (;;) {
        const number = Math.floor(random.between(1, 10));
        yield bytes(`add ${random.pick(['a', 'b', 'c'])} ${number}`);
      }
    },
    queries: ['a', 'b', 'c'].map(bytes),
  };
}
