import { mkdir } from 'node:fs/promises';
import { toError } from '../../common/errors.js';
import { NotLeaderException } from '../../protocol/exceptions.js';
import { RaftGroupId } from '../../protocol/ids.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import { INITIAL_TERM_INDEX, type TermIndex } from '../../protocol/term-index.js';
import { nodeRuntime } from '../../runtime/index.js';
import { Transaction } from '../../server/apply/transaction-context.js';
import { isMemberFailure } from '../../statemachine/member-failure.js';
import { REFUSED_CODE } from '../../statemachine/refused-code.js';
import type { StateMachine } from '../../statemachine/types.js';
import { join } from '../../storage/paths.js';
import type { RaftStorage } from '../../storage/types.js';
import { Disk } from '../faults/disk.js';
import type { MountedDisk } from '../faults/mounted-disk.js';
import type { Outcome, RunEntry } from './entries.js';
import type { Environment } from './environment.js';
import type { MachinePromise } from './errors.js';
import { thrownText } from './errors.js';
import { answered, failed, isOfApplication } from './outcome.js';
import { removeTree } from './remove-tree.js';

const GROUP_ID = RaftGroupId.parse('kontiki-check-01');
const NEVER = Symbol('never settled');

/**
 * A state machine with its own directory, driven as a division would drive it (spec: consensus
 * 6.3).
 */
export class MachineHost {
  readonly name: string;
  readonly groupId = GROUP_ID;
  readonly storage: RaftStorage;
  readonly #environment: Environment;
  readonly #root: string;
  readonly #disk = new Disk();
  readonly #withData = new Map<number, Transaction>();
  #machine: StateMachine | undefined;
  #mounted: MountedDisk | undefined;
  #position: TermIndex = INITIAL_TERM_INDEX;
  #lastApply: Promise<unknown> = Promise.resolve();

  constructor(environment: Environment, name: string, root: string) {
    this.#environment = environment;
    this.name = name;
    this.#root = root;
    this.storage = storageAt(root);
  }

  get machine(): StateMachine {
    if (this.#machine === undefined) throw new Error(`${this.name} is not open`);
    return this.#machine;
  }

  get fileSystem(): MountedDisk {
    if (this.#mounted === undefined) throw new Error(`${this.name} is not open`);
    return this.#mounted;
  }

  get root(): string {
    return this.#root;
  }

  /**
   * The index of the last entry given to the machine; after a start, the one at which it opened.
   */
  get index(): number {
    return this.#position.index;
  }

  /** Creates a machine on the existing directory and initializes it as a server would. */
  async open(): Promise<void> {
    for (const folder of ['current', 'sm', 'tmp']) {
      await mkdir(join(this.#root, folder), { recursive: true });
    }
    this.#mounted = this.#disk.mount();
    const server = {
      id: this.name,
      groupId: GROUP_ID,
      runtime: nodeRuntime(),
      write: () => Promise.reject(new NotLeaderException(this.name, undefined, [])),
    };
    const context = { serverId: this.name, groupId: GROUP_ID, fileSystem: this.#mounted };
    const machine = this.#environment.subject.create(context);
    this.#machine = machine;
    this.#withData.clear();
    await this.call('restart', 'initialize', () => machine.initialize(server, this.storage));
    const snapshot = machine.getLatestSnapshot()?.termIndex ?? INITIAL_TERM_INDEX;
    const { lastAppliedTermIndex: applied } = machine;
    this.startAfter(applied.index > snapshot.index ? applied : snapshot);
  }

  /** Continues with the entries after this position. */
  startAfter(position: TermIndex): void {
    this.#position = position;
    const { lastAppliedTermIndex: applied } = this.machine;
    if (applied.index >= position.index) return;
    this.#environment.broken(
      'applied-index',
      position.index,
      `a machine with the state of index ${position.index} reports index ${applied.index}`,
    );
  }

  /** Makes a call that must settle and must not fail. */
  async call<T>(promise: MachinePromise, what: string, action: () => Promise<T> | T): Promise<T> {
    try {
      return await this.settled(what, action());
    } catch (error) {
      if (error instanceof Error && error.name === 'StateMachineCheckError') throw error;
      const text = `${what} fails with ${thrownText(error)}`;
      return this.#environment.broken(promise, this.index, text, error);
    }
  }

  /** Awaits a promise of the machine, with a timeout. */
  async settled<T>(what: string, promise: Promise<T> | T): Promise<T> {
    const { settleTimeoutMs } = this.#environment;
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<typeof NEVER>((resolve) => {
      timer = setTimeout(() => resolve(NEVER), settleTimeoutMs);
    });
    try {
      const value = await Promise.race([promise, late]);
      if (value !== NEVER) return value;
      const text = `${what} is not settled after ${settleTimeoutMs} ms`;
      return this.#environment.broken('settles', this.index, text);
    } finally {
      clearTimeout(timer);
    }
  }

  /** Appends an entry by writing its state machine data. */
  async append(entry: RunEntry, transaction?: Transaction): Promise<void> {
    if (entry.kind !== 'write' || !entry.entry.hasData) return;
    const { entry: whole, position } = entry;
    const made = transaction ?? Transaction.ofEntry(RaftPeerRole.FOLLOWER, whole);
    this.#withData.set(position.index, made);
    const api = this.machine.dataApi;
    if (api === undefined) {
      const text = 'startTransaction sets stateMachineData, but there is no dataApi to keep it';
      this.#environment.broken('data', position.index, text);
    }
    await this.call('data', `dataApi.write of ${position.index}`, () => api.write(whole, made));
  }

  /** Flushes the state machine data up to `index`. */
  async flush(index: number): Promise<void> {
    const api = this.machine.dataApi;
    if (api === undefined) return;
    await this.call('data', `dataApi.flush up to ${index}`, () => api.flush(index));
  }

  /** Records that the log was truncated from `index` on. */
  truncated(index: number): void {
    for (const known of this.#withData.keys()) if (known >= index) this.#withData.delete(known);
  }

  /** Starts applying entries in order without waiting in between, then awaits them all. */
  async apply(
    entries: readonly RunEntry[],
    transactionOf?: (entry: RunEntry) => Transaction | undefined,
  ): Promise<Outcome[]> {
    const ends = entries.map((entry) => this.begin(entry, transactionOf?.(entry)));
    const outcomes: Outcome[] = [];
    for (const [i, end] of ends.entries()) {
      const index = entries[i]?.position.index ?? -1;
      outcomes.push(await this.settled(`applyTransaction of ${index}`, end));
      const refusal: unknown = Reflect.get(this.machine, REFUSED_CODE);
      if (refusal instanceof Error)
        this.#environment.broken('deterministic', index, refusal.message, refusal);
    }
    this.checkPosition();
    return outcomes;
  }

  /** Starts applying one entry. */
  begin(entry: RunEntry, own?: Transaction): Promise<Outcome> | Outcome {
    if (this.machine.sequentialApplies !== true) return this.#begin(entry, own);
    const end = this.#lastApply.then(() => this.#begin(entry, own));
    // The caller gets any error through `end`.
    this.#lastApply = end.catch(() => undefined);
    return end;
  }

  #begin(entry: RunEntry, own: Transaction | undefined): Promise<Outcome> | Outcome {
    const { machine } = this;
    const { term, index } = entry.position;
    this.#position = entry.position;
    if (entry.kind === 'other') {
      machine.events?.notifyTermIndexUpdated?.(term, index);
      return '';
    }
    const known = own ?? this.#withData.get(index);
    this.#withData.delete(index);
    const transaction = known ?? Transaction.ofEntry(RaftPeerRole.FOLLOWER, entry.stored);
    try {
      machine.applyTransactionSerial(transaction);
      const result = machine.applyTransaction(transaction);
      if (result === undefined || result instanceof Uint8Array) return answered(result);
      return result.then(answered, (error) =>
        machine.rejectionsAreFatal === true || isMemberFailure(error)
          ? this.#thrown(index, error)
          : failed(error),
      );
    } catch (error) {
      return this.#thrown(index, error);
    }
  }

  #thrown(index: number, error: unknown): Outcome {
    if (isOfApplication(error)) return failed(error);
    const text =
      `applyTransaction throws ${thrownText(error)}, which stops a server; ` +
      'to fail only the request, throw a StateMachineException';
    return this.#environment.broken('accepts', index, text, error);
  }

  /** Checks the last applied index that the machine reports. */
  checkPosition(): void {
    const { term, index } = this.#position;
    const { lastAppliedTermIndex: applied } = this.machine;
    if (applied.index === index && (index < 0 || applied.term === term)) return;
    const is = `(${applied.term}, ${applied.index})`;
    const text = `lastAppliedTermIndex is ${is} after the entry (${term}, ${index})`;
    this.#environment.broken('applied-index', index, text);
  }

  /** Runs queries and returns their replies, including errors. */
  async ask(queries = this.#environment.subject.queries): Promise<Outcome[]> {
    const outcomes: Outcome[] = [];
    for (const query of queries) outcomes.push((await this.query(query)).outcome);
    return outcomes;
  }

  async query(message: Uint8Array): Promise<{ readonly outcome: Outcome; readonly error?: Error }> {
    try {
      return { outcome: answered(await this.settled('query', this.machine.query(message))) };
    } catch (error) {
      if (error instanceof Error && error.name === 'StateMachineCheckError') throw error;
      return { outcome: failed(error), error: toError(error) };
    }
  }

  /** Closes the machine and opens a new one on its files. */
  async restart(isOrderly: boolean): Promise<void> {
    if (isOrderly) await this.close();
    else await this.abandon();
    await this.open();
  }

  async close(): Promise<void> {
    await this.call('close', 'close', () => this.machine.close());
    this.#machine = undefined;
  }

  /** Simulates a crash as far as possible: the machine's disk accepts no more operations. */
  async abandon(): Promise<void> {
    const machine = this.#machine;
    this.#machine = undefined;
    this.#mounted?.abandon();
    // Closed only to release resources; errors do not matter after a crash.
    await Promise.resolve(machine)
      .then((one) => one?.close())
      .catch(() => undefined);
  }

  /** Closes the machine without checks and deletes its files. */
  async end(): Promise<void> {
    await this.abandon();
    await removeTree(this.#root);
  }
}

/** The part of RaftStorage that state machines use. */
function storageAt(rootDirectory: string): RaftStorage {
  return {
    rootDirectory,
    currentDirectory: join(rootDirectory, 'current'),
    stateMachineDirectory: join(rootDirectory, 'sm'),
    temporaryDirectory: join(rootDirectory, 'tmp'),
    metadata: { term: 1, votedFor: undefined },
    persistMetadata: () => Promise.resolve(),
    readConfiguration: () => Promise.resolve(undefined),
    persistConfiguration: () => Promise.resolve(),
    readTold: () => Promise.resolve(undefined),
    persistTold: () => Promise.resolve(),
    isFetching: false,
    readFetching: () => Promise.resolve(false),
    persistFetching: () => Promise.resolve(),
    toldIndex: -1,
    isHealthy: () => Promise.resolve(true),
    close: () => Promise.resolve(),
  };
}
