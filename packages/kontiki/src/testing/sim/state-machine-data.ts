import type { LogEntry } from '../../proto/wire/types.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import type { StateMachine, StateMachineDataApi } from '../../statemachine/types.js';
import { InvariantViolation } from './invariants/violation.js';

type OnViolation = (violation: InvariantViolation) => void;

const FOLDER = '/data';

const nameOf = ({ term, index }: LogEntry): string => `${term}:${index}`;

/** Stores the data of each write in its own file. Operations run in call order. */
class DataFiles implements StateMachineDataApi {
  readonly #fs: VirtualFileSystem;
  readonly #onViolation: OnViolation;
  /** The term and index of each entry whose write has not succeeded. */
  readonly #unwritten = new Set<string>();
  #last: Promise<unknown> = Promise.resolve();

  constructor(fs: VirtualFileSystem, onViolation: OnViolation) {
    this.#fs = fs;
    this.#onViolation = onViolation;
  }

  write(entry: LogEntry): Promise<void> {
    this.#unwritten.add(nameOf(entry));
    return this.#enqueue(async () => {
      await this.#fs.mkdir(FOLDER, { recursive: true });
      const file = await this.#fs.open(`${FOLDER}/${entry.index}`, 'w');
      try {
        await file.writev([entry.data ?? new Uint8Array(0)], 0);
        await file.sync();
      } finally {
        await file.close();
      }
      this.#unwritten.delete(nameOf(entry));
    });
  }

  read(entry: LogEntry): Promise<Uint8Array> {
    if (this.#unwritten.has(nameOf(entry))) {
      const text = `the data of entry ${nameOf(entry)} is read before its write has succeeded`;
      this.#onViolation(new InvariantViolation('written data', text));
    }
    return this.#enqueue(() => this.#fs.readFile(`${FOLDER}/${entry.index}`));
  }

  flush(): Promise<void> {
    return this.#enqueue(async () => {
      await this.#fs.syncDirectory('/');
      if (await this.#fs.exists(FOLDER)) await this.#fs.syncDirectory(FOLDER);
    });
  }

  truncate(index: number): Promise<void> {
    return this.#enqueue(async () => {
      if (!(await this.#fs.exists(FOLDER))) return;
      for (const { name } of await this.#fs.list(FOLDER)) {
        if (Number(name) >= index) await this.#fs.unlink(`${FOLDER}/${name}`);
      }
    });
  }

  #enqueue<T>(action: () => Promise<T>): Promise<T> {
    const result = this.#last.then(action);
    this.#last = result.catch(() => undefined);
    return result;
  }
}

/** Makes a state machine also store writes as state machine data, as those with large writes do. */
export function keepStateMachineData(
  machine: StateMachine,
  fs: VirtualFileSystem,
  onViolation: OnViolation,
): StateMachine {
  const start = machine.startTransaction.bind(machine);
  Object.defineProperty(machine, 'dataApi', { value: new DataFiles(fs, onViolation) });
  machine.startTransaction = (context) => {
    context.stateMachineData = context.logData;
    return start(context);
  };
  return machine;
}
