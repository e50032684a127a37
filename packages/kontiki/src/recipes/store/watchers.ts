import type { Runtime, Timer } from '../../common/runtime.js';
import type { Change, Watch } from './gen/store_pb.js';
import { collect, TargetMap, type WatchTarget } from './target-map.js';

/** The limit on waiting watches, each of which is an open client request. */
const MAX_WAITING = 100_000;

interface Waiting {
  readonly wake: (reply: Uint8Array) => void;
  timer: Timer | undefined;
}

/** The watches of one key or prefix, which all get the same reply. */
interface Group extends WatchTarget {
  readonly waiting: Set<Waiting>;
}

/** Whether the watch matches `key`. */
export function concerns(watch: WatchTarget, key: string): boolean {
  return watch.prefix ? key.startsWith(watch.key) : key === watch.key;
}

/**
 * Watches of a single target that are up to date and wait for the next change. They need no
 * history, because no write since they began matched them.
 */
export class Watchers {
  readonly #runtime: () => Runtime;
  readonly #encode: (changes: readonly Change[]) => Uint8Array;
  readonly #groups = new TargetMap<Group>();
  #count = 0;

  /** `encode` builds the reply for a list of changes; it is called once per group of watches. */
  constructor(runtime: () => Runtime, encode: (changes: readonly Change[]) => Uint8Array) {
    this.#runtime = runtime;
    this.#encode = encode;
  }

  get isFull(): boolean {
    return this.#count >= MAX_WAITING;
  }

  /**
   * Calls `wake` once: with the matching changes of the next write, or with none on timeout or
   * `wakeAll`.
   */
  add({ key, prefix, waitMs }: Watch, wake: Waiting['wake']): void {
    const group = this.#groups.get({ key, prefix }) ?? { key, prefix, waiting: new Set() };
    this.#groups.set(group, group);
    const waiting: Waiting = { wake, timer: undefined };
    const onTimeout = () => {
      group.waiting.delete(waiting);
      if (group.waiting.size === 0) this.#groups.delete(group);
      this.#count -= 1;
      wake(this.#encode([]));
    };
    waiting.timer = this.#runtime().timers.schedule(waitMs, onTimeout, true);
    group.waiting.add(waiting);
    this.#count += 1;
  }

  changed(changes: readonly Change[]): void {
    if (this.#count === 0) return;
    const matched = new Map<Group, Change[]>();
    for (const change of changes) {
      for (const group of this.#groups.covering(change.item?.key ?? '')) {
        collect(matched, group, change);
      }
    }
    for (const [group, own] of matched) this.#wake(group, own);
  }

  wakeAll(): void {
    for (const group of this.#groups.values()) this.#wake(group, []);
  }

  #wake(group: Group, changes: readonly Change[]): void {
    this.#groups.delete(group);
    const reply = this.#encode(changes);
    for (const { wake, timer } of group.waiting) {
      this.#count -= 1;
      timer?.cancel();
      wake(reply);
    }
  }
}
