import { AbortableDeferred } from '../client/abortable-deferred.js';
import { toError } from '../common/errors.js';
import { HistoryCompactedError } from './errors.js';
import type { Change, QueryResult } from './store/gen/store_pb.js';
import {
  collect,
  SET_CHARACTERS_MAX,
  SET_TARGETS_MAX,
  TargetMap,
  type WatchTarget,
} from './store/target-map.js';
import type { StoreClient } from './store-client.js';
import { type StoreChange, StoreItem } from './store-item.js';

/** A set this small is sent whole with every poll. */
const SMALL_SET = 16;
/** How long a large set is not offered again to a server that has ignored it. */
const IGNORED_MS = 10_000;
const INTERRUPTED = new Error('the watches have changed');

export type WatchingStore = Pick<StoreClient, 'read' | 'runtime' | 'watchMs'>;

/** Changes of one target, and the revision up to which they are complete. */
export interface Changes {
  readonly changes: readonly StoreChange[];
  readonly revision: number;
}

interface Wait {
  readonly result: AbortableDeferred<Changes>;
  after: number;
  /** The number of polls that had been sent when the wait began. */
  readonly polls: number;
}

interface Entry extends WatchTarget {
  readonly waits: Set<Wait>;
  /** Whether the latest poll covers it. */
  isSent: boolean;
  /** It had no wait at the last poll. It stays for that one, since its watch will soon be back. */
  isIdle: boolean;
}

interface Poll {
  readonly after: number;
  readonly controller: AbortController;
  /** Only such a poll is interrupted for a new watch, so that all others make progress. */
  readonly isLong: boolean;
}

export function changesOf({ item, deleted }: Change): StoreChange[] {
  if (item === undefined) return [];
  const { key, revision } = item;
  if (deleted) return [{ kind: 'delete', key, revision, item: undefined }];
  return [{ kind: 'put', key, revision, item: new StoreItem(item) }];
}

/** The narrowest single watch that covers all targets, for a server that ignores the set. */
function coverOf(targets: readonly WatchTarget[]): WatchTarget {
  let { key = '', prefix = true } = targets[0] ?? {};
  if (targets.length === 1) return { key, prefix };
  for (const target of targets) {
    if (target.key.startsWith(key)) continue;
    let length = 0;
    while (key[length] === target.key[length]) length++;
    key = key.slice(0, length);
  }
  return { key: key.replace(/\p{Surrogate}$/u, ''), prefix: true };
}

function targetOf({ key, prefix }: WatchTarget): WatchTarget {
  return { key, prefix };
}

/**
 * Serves many watches with one long poll. Each wait has its own revision; a poll starts at the
 * lowest, and each wait takes from the reply what is new to it. A watch that is not waiting costs
 * nothing and buffers nothing: it catches up from the servers' history.
 */
export class WatchSet {
  readonly #store: WatchingStore;
  readonly #id: string;
  #entries = new TargetMap<Entry>();
  #waits = 0;
  #polls = 0;
  #isRunning = false;
  #poll: Poll | undefined;
  #wasInterrupted = false;
  #version = 0;
  /** The version that the server is believed to hold; 0 for none. */
  #heldVersion = 0;
  #ignoredUntilMs = Number.NEGATIVE_INFINITY;

  constructor(store: WatchingStore) {
    this.#store = store;
    this.#id = Buffer.from(store.runtime.random.bytes(16)).toString('hex');
  }

  has(target: WatchTarget): boolean {
    return this.#entries.get(target) !== undefined;
  }

  canAdd({ key }: WatchTarget): boolean {
    const { size, characters } = this.#entries;
    return size < SET_TARGETS_MAX && characters + key.length <= SET_CHARACTERS_MAX;
  }

  /** Waits for the next changes after a revision. Those of one write are never split. */
  wait(target: WatchTarget, after: number, signal: AbortSignal | undefined): Promise<Changes> {
    const entry = this.#entries.get(target) ?? {
      ...targetOf(target),
      waits: new Set<Wait>(),
      isSent: false,
      isIdle: false,
    };
    this.#entries.set(entry, entry);
    const wait = { result: new AbortableDeferred<Changes>(), after, polls: this.#polls };
    entry.waits.add(wait);
    this.#waits += 1;
    if (signal !== undefined) {
      wait.result.listenTo(signal, () => {
        this.#end(entry, wait);
        if (this.#waits === 0) this.#poll?.controller.abort(INTERRUPTED);
      });
    }
    const poll = this.#poll;
    if (poll?.isLong === true && !(entry.isSent && after >= poll.after)) {
      this.#wasInterrupted = true;
      poll.controller.abort(INTERRUPTED);
    }
    if (!this.#isRunning) void this.#run();
    return wait.result.promise;
  }

  #end(entry: Entry, wait: Wait): void {
    if (entry.waits.delete(wait)) this.#waits -= 1;
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    for (;;) {
      // Lets the watches of one tick, and those that were just served, join the same poll.
      await new Promise<void>((resolve) => this.#store.runtime.timers.defer(resolve));
      if (this.#waits === 0) break;
      try {
        await this.#pollOnce();
      } catch (error) {
        if (error !== INTERRUPTED) this.#failAll(toError(error));
      }
      this.#poll = undefined;
    }
    this.#entries = new TargetMap();
    this.#heldVersion = 0;
    this.#isRunning = false;
  }

  async #pollOnce(): Promise<void> {
    const { runtime, watchMs } = this.#store;
    const removed = this.#removeIdle();
    const entries = this.#entries.values();
    const set = this.#describe(entries, removed);
    const isUpdate = set !== undefined && set.version !== set.baseVersion;
    let after = Number.POSITIVE_INFINITY;
    for (const entry of entries) {
      entry.isSent = true;
      for (const wait of entry.waits) after = Math.min(after, wait.after);
    }
    const isLong = !this.#wasInterrupted && !(isUpdate && entries.length > SMALL_SET);
    const controller = new AbortController();
    this.#poll = { after, controller, isLong };
    this.#wasInterrupted = false;
    this.#polls += 1;
    if (isUpdate || set === undefined) this.#heldVersion = 0;
    const value = {
      ...coverOf(entries),
      afterRevision: after,
      waitMs: isLong ? watchMs : 0,
      ...(set === undefined ? {} : { set }),
    };
    const reply = await this.#store.read({ case: 'watch', value }, { signal: controller.signal });
    this.#heldVersion = reply.setVersion;
    if (reply.setUnknown) return;
    if (set !== undefined && reply.setVersion === 0 && after <= reply.revision) {
      this.#ignoredUntilMs = runtime.clock.nowMs() + IGNORED_MS;
    }
    this.#deliver(reply, after, entries);
  }

  /** Returns those of the removed targets that the server knows. */
  #removeIdle(): WatchTarget[] {
    const removed: WatchTarget[] = [];
    for (const entry of this.#entries.values()) {
      const isIdle = entry.waits.size === 0;
      if (isIdle && (entry.isIdle || !entry.isSent)) {
        this.#entries.delete(entry);
        if (entry.isSent) removed.push(targetOf(entry));
      }
      entry.isIdle = isIdle;
    }
    return removed;
  }

  /** The set as a request names it: whole, or as its difference to what the server holds. */
  #describe(entries: readonly Entry[], removed: WatchTarget[]) {
    const isSmall = entries.length <= SMALL_SET;
    if (!isSmall && this.#store.runtime.clock.nowMs() < this.#ignoredUntilMs) return undefined;
    const baseVersion = isSmall ? 0 : this.#heldVersion;
    const add = entries.filter(({ isSent }) => baseVersion === 0 || !isSent).map(targetOf);
    const remove = baseVersion === 0 ? [] : removed;
    const version = add.length + remove.length > 0 ? ++this.#version : baseVersion;
    return { id: this.#id, version, baseVersion, add, remove };
  }

  #deliver(reply: QueryResult, pollAfter: number, entries: readonly Entry[]): void {
    const matched = new Map<Entry, StoreChange[]>();
    for (const change of reply.changes.flatMap(changesOf)) {
      for (const entry of this.#entries.covering(change.key)) collect(matched, entry, change);
    }
    const missed = new Map(reply.missed.map((one) => [this.#entries.get(one), one.revision]));
    const { revision, compactedRevision } = reply;
    // Earlier releases do not send their revision, but only a reply with changes has a lower one.
    const latest = reply.storeRevision || (reply.changes.length === 0 ? revision : Infinity);
    for (const entry of entries) {
      const lost = missed.get(entry) ?? compactedRevision;
      for (const wait of entry.waits) {
        const { after } = wait;
        if (after < pollAfter) continue;
        // A wait that joined later may know a revision that was still to come for this poll.
        const isOfLostLog = after > latest && wait.polls < this.#polls;
        const changes = matched.get(entry)?.filter((change) => change.revision > after) ?? [];
        if (isOfLostLog || (lost > 0 && after < lost && lost <= latest)) {
          wait.result.reject(new HistoryCompactedError(isOfLostLog ? after : lost));
        } else if (changes.length > 0) wait.result.resolve({ changes, revision });
        else if (compactedRevision === 0) wait.after = Math.max(after, revision);
        if (wait.result.isSettled) this.#end(entry, wait);
      }
    }
  }

  #failAll(error: Error): void {
    for (const entry of this.#entries.values()) {
      for (const wait of entry.waits) {
        wait.result.reject(error);
        this.#end(entry, wait);
      }
    }
  }
}
