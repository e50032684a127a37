import type { Runtime, Timer } from '../../common/runtime.js';
import type { Change, Watch } from './gen/store_pb.js';

/** The limit on waiting watches, each of which is an open client request. */
const MAX_WAITING = 100_000;

interface Waiting {
  readonly wake: (reply: Uint8Array) => void;
  timer: Timer | undefined;
}

/** The watches of one key or prefix, which all get the same reply. */
type Group = Set<Waiting>;

/** Whether the watch matches `key`. */
export function concerns(watch: Watch, key: string): boolean {
  return watch.prefix ? key.startsWith(watch.key) : key === watch.key;
}

/**
 * Watches that are up to date and wait for the next change. They need no history, because no write
 * since they began matched them.
 */
export class Watchers {
  readonly #runtime: () => Runtime;
  readonly #encode: (changes: readonly Change[]) => Uint8Array;
  readonly #ofKeys = new Map<string, Group>();
  readonly #ofPrefixes = new Map<string, Group>();
  #count = 0;

  /** `encode` builds the reply for a list of changes; it is called once per group of watches. */
  constructor(runtime: () => Runtime, encode: (changes: readonly Change[]) => Uint8Array) {
    this.#runtime = runtime;
    this.#encode = encode;
  }

  get size(): number {
    return this.#count;
  }

  get isFull(): boolean {
    return this.#count >= MAX_WAITING;
  }

  /**
   * Calls `wake` once: with the matching changes of the next write, or with none on timeout or
   * `wakeAll`.
   */
  add({ key, prefix, waitMs }: Watch, wake: Waiting['wake']): void {
    const groups = prefix ? this.#ofPrefixes : this.#ofKeys;
    const group = groups.get(key) ?? new Set();
    groups.set(key, group);
    const waiting: Waiting = { wake, timer: undefined };
    const onTimeout = () => {
      group.delete(waiting);
      if (group.size === 0) groups.delete(key);
      this.#count -= 1;
      wake(this.#encode([]));
    };
    waiting.timer = this.#runtime().timers.schedule(waitMs, onTimeout, true);
    group.add(waiting);
    this.#count += 1;
  }

  changed(changes: readonly Change[]): void {
    if (this.#count === 0) return;
    const ofKeys = new Map<string, Change[]>();
    const ofPrefixes = new Map<string, Change[]>();
    for (const change of changes) {
      const key = change.item?.key ?? '';
      if (this.#ofKeys.has(key)) collect(ofKeys, key, change);
      for (const prefix of this.#ofPrefixes.keys()) {
        if (key.startsWith(prefix)) collect(ofPrefixes, prefix, change);
      }
    }
    for (const [key, matched] of ofKeys) this.#wake(this.#ofKeys, key, matched);
    for (const [prefix, matched] of ofPrefixes) this.#wake(this.#ofPrefixes, prefix, matched);
  }

  wakeAll(): void {
    for (const groups of [this.#ofKeys, this.#ofPrefixes]) {
      for (const key of [...groups.keys()]) this.#wake(groups, key, []);
    }
  }

  #wake(groups: Map<string, Group>, key: string, changes: readonly Change[]): void {
    const group = groups.get(key) ?? [];
    groups.delete(key);
    const reply = this.#encode(changes);
    for (const { wake, timer } of group) {
      this.#count -= 1;
      timer?.cancel();
      wake(reply);
    }
  }
}

function collect(matched: Map<string, Change[]>, key: string, change: Change): void {
  const changes = matched.get(key);
  if (changes === undefined) matched.set(key, [change]);
  else changes.push(change);
}
