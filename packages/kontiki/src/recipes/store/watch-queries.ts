import type { Runtime } from '../../common/runtime.js';
import { ChangeReplies, type ReplyHead } from './change-replies.js';
import type { Change, Watch } from './gen/store_pb.js';
import type { StoreState } from './store-state.js';
import type { WatchTarget } from './target-map.js';
import { type HeldSet, WatchSets } from './watch-sets.js';
import { concerns, Watchers } from './watchers.js';

/** Answers watch queries from the history, or holds them until the next matching write. */
export class WatchQueries {
  readonly #state: () => StoreState;
  readonly #replies = new ChangeReplies();
  readonly #watchers: Watchers;
  readonly #sets: WatchSets;

  constructor(state: () => StoreState, runtime: () => Runtime, setBytesMax: number) {
    this.#state = state;
    this.#watchers = new Watchers(runtime, (changes) => this.#reply({}, changes));
    this.#sets = new WatchSets(runtime, setBytesMax);
  }

  answer(watch: Watch): Promise<Uint8Array> | Uint8Array {
    // A future revision comes from a lost log: the group was restored from a backup, or recovered
    // without its majority. By default a lagging server cannot mistake a valid revision for a
    // future one, because a read waits for all earlier commits. With weaker `raft.server.read`
    // settings it can, but reading again is harmless.
    if (watch.afterRevision > this.#state().revision) {
      return this.#reply({ compactedRevision: watch.afterRevision });
    }
    const set = watch.set === undefined ? undefined : this.#sets.update(watch.set);
    if (set === 'unknown') return this.#reply({ setUnknown: true });
    return typeof set === 'object' ? this.#answerSet(watch, set) : this.#answerSingle(watch);
  }

  changed(changes: readonly Change[]): void {
    this.#watchers.changed(changes);
    this.#sets.changed(changes);
  }

  wakeAll(): void {
    this.#watchers.wakeAll();
    this.#sets.clear();
  }

  #answerSingle(watch: Watch): Promise<Uint8Array> | Uint8Array {
    const { history, revision } = this.#state();
    const { compactedRevision } = history;
    const { afterRevision } = watch;
    if (afterRevision < compactedRevision && afterRevision < this.#lastWrite(watch)) {
      return this.#reply({ compactedRevision });
    }
    const found = history.after(afterRevision, revision, (key) => concerns(watch, key));
    if (found.changes.length > 0 || watch.waitMs === 0 || this.#watchers.isFull) {
      return this.#reply({ revision: found.revision }, found.changes);
    }
    return new Promise((resolve) => this.#watchers.add(watch, resolve));
  }

  #answerSet({ afterRevision, waitMs }: Watch, set: HeldSet): Promise<Uint8Array> | Uint8Array {
    const { history, revision } = this.#state();
    const setVersion = set.version;
    const missed = this.#missed(set, afterRevision);
    const isWatched = (key: string) => set.targets.covering(key).length > 0;
    const found = history.after(afterRevision, revision, isWatched);
    if (found.changes.length > 0 || missed.length > 0 || waitMs === 0) {
      return this.#reply({ revision: found.revision, setVersion, missed }, found.changes);
    }
    return new Promise((resolve) => {
      this.#sets.wait(set, waitMs, (changes) => resolve(this.#reply({ setVersion }, changes)));
    });
  }

  /** The targets that may have compacted changes after `after`, each with the last of them. */
  #missed({ targets }: HeldSet, after: number): (WatchTarget & { revision: number })[] {
    const { history } = this.#state();
    if (after >= history.compactedRevision) return [];
    const last = new Map<WatchTarget, number>();
    for (const { key, revision } of history.compactedAfter(after)) {
      for (const target of targets.covering(key)) last.set(target, revision);
    }
    return targets.values().flatMap((target) => {
      const revision =
        last.get(target) ?? Math.min(history.forgottenRevision, this.#lastWrite(target));
      return revision > after ? [{ ...target, revision }] : [];
    });
  }

  /** No change of the target is later than this. Only an existing item can tell. */
  #lastWrite({ key, prefix }: WatchTarget): number {
    const item = prefix ? undefined : this.#state().items.get(key);
    return item?.revision ?? Number.POSITIVE_INFINITY;
  }

  #reply(head: ReplyHead, changes: readonly Change[] = []): Uint8Array {
    const { revision } = this.#state();
    return this.#replies.encode({ revision, storeRevision: revision, ...head }, changes);
  }
}
