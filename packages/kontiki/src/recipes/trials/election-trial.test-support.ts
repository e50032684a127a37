import assert from 'node:assert/strict';
import {
  type Election,
  type Leadership,
  LeaseLostError,
  type StoreClient,
  type StoreItem,
} from '../index.js';
import { pause } from './pause.test-support.js';
import type { Trial } from './trial.test-support.js';

const TTL_MS = 1_000;
const TERM_MS = 400;
/** Servers that just had faults may be without a leader for longer than `TTL_MS`. */
const LAST_TTL_MS = 10_000;
const END = 'end';
const NOBODY = 'nobody';

function electionOf(store: StoreClient, ttlMs = TTL_MS): Election {
  return store.election('chair', { ttlMs });
}

/** What one observer sees until the final leader; calls `begun` on the first event. */
async function observe(store: StoreClient, begun: () => void): Promise<string[]> {
  const lines: string[] = [];
  for await (const leader of electionOf(store).observe()) {
    begun();
    lines.push(leader === undefined ? NOBODY : `${leader.createdRevision} ${leader.text()}`);
    if (leader?.text() === END) break;
  }
  return lines;
}

/**
 * There is one leader at a time: the store accepts no write on behalf of an earlier leader. All
 * observers see all leaders, in token order.
 */
export class ElectionTrial implements Trial {
  readonly #leaderships: Leadership[] = [];
  /** The items of the leaders, as other clients read them. */
  readonly #places: StoreItem[] = [];
  /** The accepted writes on behalf of a leader. */
  readonly #written: { readonly revision: number; readonly token: number }[] = [];
  /** What every observer must have seen. */
  readonly #public: string[] = [];
  readonly #observing: Promise<string[]>[] = [];
  readonly #begun: Promise<void>[] = [];

  readonly #ttlMs: number;

  /** `observers` observe throughout; `ttlMs` is how long leadership outlives its holder. */
  constructor(observers: readonly StoreClient[], ttlMs = TTL_MS) {
    this.#ttlMs = ttlMs;
    for (const store of observers) {
      const begun = new Promise<void>((resolve) => {
        this.#observing.push(observe(store, resolve));
      });
      this.#begun.push(begun);
    }
  }

  get count(): number {
    return this.#written.length;
  }

  async play(store: StoreClient, isOver: () => boolean): Promise<void> {
    await Promise.all(this.#begun);
    while (!isOver()) {
      try {
        const election = electionOf(store, this.#ttlMs);
        await this.#lead(store, await this.#campaign(election, 'elected'));
      } catch (error) {
        // An outage or a pause of this process lasted longer than the TTL.
        if (!(error instanceof LeaseLostError)) throw error;
      }
    }
  }

  async judge(store: StoreClient): Promise<void> {
    const leadership = await this.#campaign(electionOf(store, LAST_TTL_MS), END);
    const [seen = [], ...others] = await Promise.all(this.#observing);
    await leadership.resign();
    for (const other of others) assert.deepEqual(other, seen, 'the observers disagree');
    const missed = this.#public.filter((line) => !seen.includes(line));
    assert.deepEqual(missed, [], 'observers missed some');
    const leaders = seen.filter((line) => line !== NOBODY);
    assert.equal(new Set(leaders).size, leaders.length, 'observers saw something twice');
    assertGrowing(leaders.map(Number.parseFloat), 'a leader came back');
    const writes = this.#written.toSorted((a, b) => a.revision - b.revision);
    assertGrowing(
      writes.map(({ token }) => token),
      'the store took a write of an earlier leader',
    );
  }

  async #campaign(election: Election, value: string): Promise<Leadership> {
    const leadership = await election.campaign(value);
    this.#public.push(`${leadership.token} ${value}`);
    // After a pause, leadership may already be lost when the campaign returns.
    if (!leadership.isHeld) return leadership;
    const others = this.#leaderships.filter(({ isHeld }) => isHeld).map(({ token }) => token);
    assert.deepEqual(others, [], `${leadership.token} leads, and others do, too`);
    this.#leaderships.push(leadership);
    return leadership;
  }

  /** Writes as the leader even if leadership may be lost: the store must decide. */
  async #lead(store: StoreClient, leadership: Leadership): Promise<void> {
    const { token } = leadership;
    const place = await electionOf(store).leader();
    if (place?.createdRevision !== token) {
      assert.ok(!leadership.isHeld, `${token} leads, and is not the leader that others read`);
      return;
    }
    await this.#refuseEarlier(store, token);
    this.#places.push(place);
    await pause(store.runtime, TERM_MS);
    const isTaken = await this.#write(store, place);
    assert.ok(isTaken || !leadership.isHeld, `${token} leads, and the store refuses its write`);
    await leadership.proclaim('at work');
    this.#public.push(`${token} at work`);
    await leadership.resign();
  }

  /** Tries the writes of the previous leader, as if it had been paused past its TTL. */
  async #refuseEarlier(store: StoreClient, token: number): Promise<void> {
    const earlier = this.#places.findLast(({ createdRevision }) => createdRevision < token);
    if (earlier === undefined) return;
    const { key, createdRevision, leaseId } = earlier;
    const message = `${token} leads, and the store takes a write of ${createdRevision}`;
    assert.equal(await this.#write(store, earlier), false, message);
    const proclaimed = store.put(key, 'too late', { lease: { id: leaseId } });
    await assert.rejects(proclaimed, LeaseLostError, message);
  }

  /** Writes only if the leader with this item still leads, and returns whether it did. */
  async #write(store: StoreClient, { key, createdRevision }: StoreItem): Promise<boolean> {
    const { succeeded, revision } = await store.transaction({
      if: [{ key, createdRevision }],
      do: [{ put: 'minutes', value: String(createdRevision) }],
    });
    if (succeeded) this.#written.push({ revision, token: createdRevision });
    return succeeded;
  }
}

function assertGrowing(tokens: readonly number[], message: string): void {
  const sorted = tokens.toSorted((a, b) => a - b);
  assert.deepEqual(tokens, sorted, message);
}
