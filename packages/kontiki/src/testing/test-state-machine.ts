import type { RaftPeer } from '../protocol/peer.js';
import type { RoleInfo } from '../protocol/requests.js';
import type { BaseStateMachineOptions } from '../statemachine/base-state-machine.js';
import type {
  StateMachineDataApi,
  StateMachineServer,
  TransactionContext,
} from '../statemachine/types.js';
import type { RaftStorage } from '../storage/types.js';
import { Gate } from './gate.js';
import { bytes, RecordingStateMachine, text } from './recording-state-machine.js';

/** The state machine methods that a test can block or make fail. */
export type MachineMethod =
  | 'initialize'
  | 'startTransaction'
  | 'applyTransaction'
  | 'query'
  | 'queryStale'
  | 'takeSnapshot'
  | 'pause'
  | 'reinitialize'
  | 'close'
  | 'dataApi.write'
  | 'dataApi.read'
  | 'dataApi.flush'
  | 'dataApi.truncate';

/** Options of TestStateMachine. */
export interface TestStateMachineOptions extends BaseStateMachineOptions {
  /** Attaches the same state machine data to every write. Default: false. */
  readonly data?: boolean;
}

const DATA = bytes('beside the log');

/**
 * A state machine for testing servers. It records the written strings, takes snapshots of them,
 * records method calls, and lets a test block each method.
 */
export class TestStateMachine extends RecordingStateMachine {
  /** Methods that were called, oldest first. */
  readonly calls: MachineMethod[] = [];
  /** The contents of cancelled transactions. */
  readonly cancelled: string[] = [];
  /** The leader's last notification of a slow follower. */
  slowFollower: { readonly roleInfo: RoleInfo; readonly peer: RaftPeer } | undefined;
  /** The last notification of an extended period without a leader. */
  extendedNoLeader: RoleInfo | undefined;
  /** How often the state machine was notified that its server is a ready leader. */
  leaderReadyCount = 0;
  readonly #gates = new Map<MachineMethod, Gate>();
  readonly #failures = new Map<MachineMethod, Error>();
  readonly #hasData: boolean;

  constructor(options: TestStateMachineOptions = {}) {
    super(options);
    this.#hasData = options.data ?? false;
  }

  /**
   * The gate at which a method waits before it runs. An apply runs first and only its result waits.
   */
  gate(method: MachineMethod): Gate {
    let gate = this.#gates.get(method);
    if (gate === undefined) {
      gate = new Gate();
      this.#gates.set(method, gate);
    }
    return gate;
  }

  /** Closes the gate of a method and resets its count to 0. */
  hold(method: MachineMethod): Gate {
    const gate = this.gate(method);
    gate.passes = 0;
    gate.close();
    return gate;
  }

  /** Makes every call of a method throw `error`. Pass undefined to stop. */
  fail(method: MachineMethod, error: Error | undefined): void {
    if (error === undefined) this.#failures.delete(method);
    else this.#failures.set(method, error);
  }

  /** Opens all gates. A MiniCluster calls this when it closes. */
  release(): void {
    for (const gate of this.#gates.values()) gate.open();
  }

  #pass(method: MachineMethod): Promise<void> | undefined {
    this.calls.push(method);
    const failure = this.#failures.get(method);
    if (failure !== undefined) throw failure;
    return this.gate(method).pass();
  }

  override async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
    await this.#pass('initialize');
    await super.initialize(server, storage);
  }

  override startTransaction(context: TransactionContext): Promise<void> | void {
    if (this.#hasData) context.stateMachineData = DATA;
    return this.#pass('startTransaction');
  }

  override cancelTransaction(context: TransactionContext): void {
    this.cancelled.push(text(context.logData));
  }

  override applyTransaction(context: TransactionContext) {
    const held = this.#pass('applyTransaction');
    const result = super.applyTransaction(context);
    return held === undefined ? result : held.then(() => result);
  }

  override query(message: Uint8Array): Promise<Uint8Array> | Uint8Array {
    const held = this.#pass('query');
    return held === undefined ? super.query(message) : held.then(() => super.query(message));
  }

  override queryStale(message: Uint8Array, minIndex: number): Promise<Uint8Array> | Uint8Array {
    const held = this.#pass('queryStale');
    return held?.then(() => message) ?? super.queryStale(message, minIndex);
  }

  override async takeSnapshot(): Promise<number> {
    await this.#pass('takeSnapshot');
    return this.saveSnapshot(bytes(JSON.stringify([this.applied, this.positions])));
  }

  override async pause(): Promise<void> {
    await this.#pass('pause');
  }

  override async reinitialize(): Promise<void> {
    await this.#pass('reinitialize');
    await super.reinitialize();
  }

  override async close(): Promise<void> {
    await this.#pass('close');
  }

  protected override restore(content: Uint8Array): void {
    const [applied, positions] = JSON.parse(text(content));
    this.applied.splice(0, this.applied.length, ...applied);
    this.positions.splice(0, this.positions.length, ...positions);
  }

  override get dataApi(): StateMachineDataApi | undefined {
    if (!this.#hasData) return undefined;
    return {
      write: async () => this.#pass('dataApi.write'),
      read: async () => {
        await this.#pass('dataApi.read');
        return DATA;
      },
      flush: async () => this.#pass('dataApi.flush'),
      truncate: async () => this.#pass('dataApi.truncate'),
    };
  }

  notifyFollowerSlowness(roleInfo: RoleInfo, peer: RaftPeer): void {
    this.slowFollower = { roleInfo, peer };
  }

  notifyExtendedNoLeader(roleInfo: RoleInfo): void {
    this.extendedNoLeader = roleInfo;
  }

  notifyLeaderReady(): void {
    this.leaderReadyCount++;
  }
}
