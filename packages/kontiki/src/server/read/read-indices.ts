import type { Runtime } from '../../common/runtime.js';
import type { RaftEngine } from '../../core/types.js';
import {
  type NotLeaderException,
  type RaftException,
  ReadException,
} from '../../protocol/exceptions.js';
import type { Replies } from '../shared/replies.js';

/** Gets a read index, or the reason why there is none. */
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
 * Read indices at the leader: reads of one turn share one confirmation of the leadership, which
 * always starts after they arrived (spec: consensus 7.4, H-3).
 */
export class ReadIndices {
  readonly #deps: ReadIndicesDependencies;
  /** What reads must see at least; undefined: what is committed. */
  readonly #baseIndex: () => number | undefined;
  #gathered: ReadIndexCallback[] = [];
  readonly #rounds = new Map<number, ReadIndexCallback[]>();
  /** The turn in which reads were gathered is over. */
  #isDue = false;
  #nextId = 1;
  #closed = false;

  constructor(deps: ReadIndicesDependencies, baseIndex: () => number | undefined) {
    this.#deps = deps;
    this.#baseIndex = baseIndex;
  }

  /** Reads without an index yet, and rounds that confirm the leadership for them. */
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
   * Starts a round for what was gathered, once the turn is over: answers make room for more reads,
   * and the first of these must not go alone. True when the engine was asked. `nowMs` was read from
   * the clock after the input of this turn, and is what a lease is judged by.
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

  /** The division closes. */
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
