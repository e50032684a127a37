/**
 * Which containers a scrub reads, when, and how fast.
 *
 * A round begins when a container has gone unverified for an interval. It also takes those that are
 * half as old, so that the rounds of a node merge into one, and its drives can rest in between.
 */
import { pacer } from '../../common/time.js';
import { DAY_MS } from '../../model/lifecycle.js';
import type { Environment } from '../environment.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';

/** The part of an interval in which a drive should finish its round. */
const ROUND_SHARE = 1 / 4;
const MIN_BYTES_PER_SECOND = 8 * 1024 * 1024;
/** A round that begins after so many intervals runs as fast as the drives allow. */
const INTERVALS_TO_HURRY = 2;
/** No block goes unverified for longer without a finding. */
const INTERVALS_TO_LATE = 4;
/** For a period with more containers, its start stands for the oldest of them. */
const MAX_COMPARED = 256;

/** A corrupt one is verified by its rebuild. */
const isReadable = (container: Container): boolean => container.isReplica && !container.isCorrupt;

export class ScrubSchedule {
  readonly #runtime: Environment['runtime'];
  readonly #intervalMs: number;
  readonly #periods: ContainerSet['byVerification'];

  constructor({ runtime, settings }: Environment, periods: ContainerSet['byVerification']) {
    this.#runtime = runtime;
    this.#intervalMs = settings.scrubIntervalMs;
    this.#periods = periods;
  }

  /** The time of the oldest verification, or a little before it. */
  get oldestMs(): number {
    const nowMs = this.#runtime.clock.wallTimeMs();
    const startMs = this.#startsOlderThan(0).find((one) => this.#hasReadable(one)) ?? nowMs;
    const period = this.#periods.get(startMs);
    if (period.size > MAX_COMPARED) return Math.min(nowMs, startMs);
    return Math.min(nowMs, ...[...period].filter(isReadable).map(({ row }) => row.scrubbedAtMs));
  }

  /** The age of the oldest verification, if that breaks the promise. */
  get lateAgeMs(): number | undefined {
    const ageMs = this.#ageOf(this.oldestMs);
    return ageMs > Math.max(INTERVALS_TO_LATE * this.#intervalMs, DAY_MS) ? ageMs : undefined;
  }

  /** The containers of the round that is due, the oldest first. */
  async round(): Promise<Container[]> {
    if (!this.#startsOlderThan(this.#intervalMs).some((one) => this.#hasReadable(one))) return [];
    const pause = pacer(this.#runtime);
    const containers: Container[] = [];
    for (const startMs of this.#startsOlderThan(this.#intervalMs / 2)) {
      for (const one of this.#periods.get(startMs)) {
        if (this.wants(one)) containers.push(one);
        await pause();
      }
    }
    return containers;
  }

  wants(container: Container): boolean {
    return isReadable(container) && this.#ageOf(container.row.scrubbedAtMs) >= this.#intervalMs / 2;
  }

  /** In bytes a second, for a drive that has so much to read in a round. */
  rateFor(bytes: number): number {
    const intervalMs = this.#intervalMs;
    const isBehind = this.#ageOf(this.oldestMs) > INTERVALS_TO_HURRY * intervalMs;
    if (isBehind) return Number.POSITIVE_INFINITY;
    return Math.max(MIN_BYTES_PER_SECOND, (1000 * bytes) / (ROUND_SHARE * intervalMs));
  }

  /** A time far ahead comes from a clock that was wrong. */
  #ageOf(atMs: number): number {
    return Math.abs(this.#runtime.clock.wallTimeMs() - atMs);
  }

  #startsOlderThan(ageMs: number): number[] {
    const starts = this.#periods.keys().filter((key) => key !== 'unverified');
    return starts.filter((one) => this.#ageOf(one) >= ageMs).sort((a, b) => a - b);
  }

  #hasReadable(startMs: number): boolean {
    for (const container of this.#periods.get(startMs)) if (isReadable(container)) return true;
    return false;
  }
}
