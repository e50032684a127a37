import type { Runtime } from '../../common/runtime.js';
import type { RaftEngine } from '../../core/types.js';
import {
  type NotLeaderException,
  type RaftException,
  ReadException,
} from '../../protocol/exceptions.js';
import type { Replies } from '../shared/replies.js';

/** Receives a read index, or the error that prevented one. */
export type ReadIndexCallback = (
  readIndex: number | undefined,
  error: RaftException | undefined,
) => void;

/** What `ReadIndices` uses of its division. */
export interface ReadIndicesDependencies {
  readonly memberId: string;
  readonly runtime: Runtime;
  readonly engine: Pick<RaftEngine, 'configuration' | 'leaderId' | 'readIndex'>;
  readonly replies: Replies;
  submit(input: () => void): boolean;
  isRunning(): boolean;
}

/**
 * Obtains read indices on the leader. Reads of one event-loop tick share one leadership
 * confirmation, which always starts after they arrived (spec: consensus 7.4, H-3).
 */
export class ReadIndices {
  readonly #deps: ReadIndicesDependencies;
  /** The minimum read index; undefined means the commit index. */
  readonly #baseIndex: () => number | undefined;
  #gathered: ReadIndexCallback[] = [];
  readonly #rounds = new Map<number, ReadIndexCallback[]>();
  /** True once the tick in which the reads were gathered has ended. */
  #isDue = false;
  #nextId = 1;
  #closed = false;

  constructor(deps: ReadIndicesDependencies, baseIndex: () => number | undefined) {
    this.#deps = deps;
    this.#baseIndex = baseIndex;
  }

  /** The number of gathered reads plus pending confirmation rounds. */
  get size(): number {
    return this.#gathered.length + this.#rounds.size;
  }

  ask(callback: ReadIndexCallback): void {
    if (this.#closed) {
      callback(undefined, this.#notLeader());
      return;
    }
    this.#gathered.push(callback);
    if (this.#gathered.length > 1) return;
    const { runtime, submit } = this.#deps;
    runtime.timers.defer(() =>
      submit(() => {
        this.#isDue = true;
      }),
    );
  }

  /**
   * Starts a round for the gathered reads once the tick has ended: replies free capacity for more
   * reads, and the first of those should not get a round to itself. Returns true if the engine was
   * called. `nowMs` decides the lease check, so it must be read after this tick's input.
   */
  start(nowMs: number): boolean {
    if (!this.#isDue) return false;
    this.#isDue = false;
    if (this.#gathered.length === 0) return false;
    const id = this.#nextId++;
    this.#rounds.set(id, this.#gathered);
    this.#gathered = [];
    this.#deps.engine.readIndex(id, nowMs, this.#baseIndex());
    return true;
  }

  ready(readId: number, readIndex: number): void {
    for (const callback of this.#take(readId)) callback(readIndex, undefined);
  }

  failed(readId: number, reason: 'notLeader' | 'timeout'): void {
    const error =
      reason === 'notLeader'
        ? this.#notLeader()
        : new ReadException(`${this.#deps.memberId}: no majority confirmed the leader in time`);
    for (const callback of this.#take(readId)) callback(undefined, error);
  }

  /** Fails all pending reads when the division closes. */
  failAll(): void {
    this.#closed = true;
    const waiting = [...this.#gathered, ...[...this.#rounds.values()].flat()];
    this.#gathered = [];
    this.#rounds.clear();
    const error = this.#notLeader();
    for (const callback of waiting) callback(undefined, error);
  }

  #take(readId: number): ReadIndexCallback[] {
    const callbacks = this.#rounds.get(readId) ?? [];
    this.#rounds.delete(readId);
    return callbacks;
  }

  #notLeader(): NotLeaderException {
    const { replies, engine, isRunning } = this.#deps;
    return replies.notLeader(isRunning(), engine.leaderId, engine.configuration);
  }
}
