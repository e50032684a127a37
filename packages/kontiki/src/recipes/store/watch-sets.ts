import type { Runtime, Timer } from '../../common/runtime.js';
import type { Change, WatchSet } from './gen/store_pb.js';
import {
  collect,
  SET_CHARACTERS_MAX,
  SET_TARGETS_MAX,
  TargetMap,
  type WatchTarget,
} from './target-map.js';

/** A set is forgotten this long after its last poll; its client can always send it again. */
const EXPIRY_MS = 10_000;
/** The approximate memory of a target, or of a set, besides the characters of its key. */
const TARGET_BYTES = 400;

/** The targets that one client watches with one poll. */
export interface HeldSet {
  readonly id: string;
  readonly targets: TargetMap<WatchTarget>;
  version: number;
  /** Answers the waiting poll, if there is one. */
  wake: ((changes: readonly Change[]) => void) | undefined;
  /** The timeout of the waiting poll, or else the expiry of the set. */
  timer: Timer | undefined;
}

function bytesOf({ key }: WatchTarget): number {
  return TARGET_BYTES + 2 * key.length;
}

/**
 * The watch sets that this server holds for its clients, so that a poll need not repeat thousands
 * of keys. They are a cache and not part of the replicated state.
 */
export class WatchSets {
  readonly #runtime: () => Runtime;
  readonly #bytesMax: number;
  readonly #sets = new Map<string, HeldSet>();
  readonly #setsOfTargets = new TargetMap<Set<HeldSet>>();
  #bytes = 0;

  constructor(runtime: () => Runtime, bytesMax: number) {
    this.#runtime = runtime;
    this.#bytesMax = bytesMax;
  }

  /**
   * Brings a set to the requested version, and ends its previous poll. Repeating a request is
   * harmless. Returns 'unknown' if the request builds on a version that is not here, and 'full' if
   * the set exceeds a limit.
   */
  update(request: WatchSet): HeldSet | 'unknown' | 'full' {
    const known = this.#sets.get(request.id);
    // A delayed request must not disturb the poll that has replaced it.
    if (known !== undefined && request.version < known.version) return 'unknown';
    if (known?.version === request.version) return this.#touch(known);
    const isWhole = request.baseVersion === 0;
    if (!isWhole && known?.version !== request.baseVersion) return 'unknown';
    if (isWhole && known !== undefined) this.#drop(known);
    const set = this.#touch(this.#sets.get(request.id) ?? this.#create(request.id));
    for (const target of request.remove) this.#remove(set, target);
    for (const { key, prefix } of request.add) this.#add(set, { key, prefix });
    set.version = request.version;
    const { size, characters } = set.targets;
    const isWithin = size <= SET_TARGETS_MAX && characters <= SET_CHARACTERS_MAX;
    if (isWithin && this.#bytes <= this.#bytesMax) return set;
    this.#drop(set);
    return 'full';
  }

  /** Calls `wake` once: with the set's changes of the next write, or with none. */
  wait(set: HeldSet, waitMs: number, wake: (changes: readonly Change[]) => void): void {
    set.timer?.cancel();
    set.wake = wake;
    set.timer = this.#runtime().timers.schedule(waitMs, () => this.#touch(set), true);
  }

  changed(changes: readonly Change[]): void {
    if (this.#sets.size === 0) return;
    const matched = new Map<HeldSet, Change[]>();
    for (const change of changes) {
      for (const sets of this.#setsOfTargets.covering(change.item?.key ?? '')) {
        for (const set of sets) if (set.wake !== undefined) collect(matched, set, change);
      }
    }
    for (const [set, own] of matched) this.#touch(set, own);
  }

  /** Answers all polls and forgets all sets. */
  clear(): void {
    for (const set of [...this.#sets.values()]) this.#drop(set);
  }

  /** Answers the waiting poll, and restarts the expiry. */
  #touch(set: HeldSet, changes: readonly Change[] = []): HeldSet {
    set.timer?.cancel();
    set.wake?.(changes);
    set.wake = undefined;
    set.timer = this.#runtime().timers.schedule(EXPIRY_MS, () => this.#drop(set), true);
    return set;
  }

  #create(id: string): HeldSet {
    const targets = new TargetMap<WatchTarget>();
    const set = { id, targets, version: 0, wake: undefined, timer: undefined };
    this.#sets.set(id, set);
    this.#bytes += TARGET_BYTES;
    return set;
  }

  #drop(set: HeldSet): void {
    set.timer?.cancel();
    set.wake?.([]);
    for (const target of set.targets.values()) this.#remove(set, target);
    this.#sets.delete(set.id);
    this.#bytes -= TARGET_BYTES;
  }

  #add(set: HeldSet, target: WatchTarget): void {
    if (set.targets.get(target) !== undefined) return;
    set.targets.set(target, target);
    this.#setsOfTargets.set(
      target,
      (this.#setsOfTargets.get(target) ?? new Set<HeldSet>()).add(set),
    );
    this.#bytes += bytesOf(target);
  }

  #remove(set: HeldSet, target: WatchTarget): void {
    const sets = this.#setsOfTargets.get(target);
    if (sets?.delete(set) !== true) return;
    if (sets.size === 0) this.#setsOfTargets.delete(target);
    set.targets.delete(target);
    this.#bytes -= bytesOf(target);
  }
}
