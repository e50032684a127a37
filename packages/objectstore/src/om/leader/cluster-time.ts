/**
 * The time by which the OM stamps keys, expires them and frees blocks. No single clock decides it.
 *
 * With several voters it is a time that a majority of them shares. While none does, the last shared
 * time is continued by the monotonic clock, and nothing is deleted by time.
 *
 * A single voter has no other clock to compare with, only its own past. When its wall clock jumps
 * far from where the monotonic clock says it should be, it stamps by the later of the two, so that
 * no key looks older than it is, and holds back deletion. A restart cannot hide a jump, because the
 * trusted time is logged now and then. A suspended or switched-off machine looks like a jump too,
 * so the hold ends by itself after an hour for each day of the jump, unless that was longer than a
 * week.
 */
import type { Runtime } from 'kontiki';
import type { VoterClocks } from '../../db/member-probes.js';
import type { ClockDoubt } from '../../rpc/api/om-api.js';
import type { OmSettings } from '../settings.js';

export interface ClusterTimeDependencies {
  readonly clock: Runtime['clock'];
  readonly settings: Pick<OmSettings, 'clockToleranceMs' | 'clockJumpMs' | 'dayMs'>;
  /** The last trusted time in the log, if there is one. */
  readonly storedMs: number | undefined;
  voterClocks(): VoterClocks;
}

const HOLD_RATIO = 1 / 24;
const MAX_UNCONFIRMED_DAYS = 7;

export class ClusterTime {
  readonly #deps: ClusterTimeDependencies;
  /** The trusted time less the monotonic clock. */
  #offsetMs: number | undefined;
  /** No time was trusted in this leadership yet, so the node may have been off for a while. */
  #isResuming = true;
  #isShared = false;
  #doubt: { readonly sinceMs: number; readonly jumpMs: number | undefined } | undefined;

  constructor(dependencies: ClusterTimeDependencies) {
    this.#deps = dependencies;
  }

  nowMs(): number {
    const { clock, voterClocks } = this.#deps;
    const { size, timesMs } = voterClocks();
    const wallMs = clock.wallTimeMs();
    const monotonicMs = clock.nowMs();
    this.#isShared = size > 1;
    return size > 1
      ? this.#shared([wallMs, ...timesMs], size, monotonicMs)
      : this.#alone(wallMs, monotonicMs);
  }

  /** Whether the last result of `nowMs` is the time of a majority of several voters. */
  get isShared(): boolean {
    return this.#isShared && this.#doubt === undefined;
  }

  /** Why deletion by time is held back now, if it is. */
  doubt(): ClockDoubt | undefined {
    this.nowMs();
    if (this.#doubt === undefined) return undefined;
    const { sinceMs, jumpMs } = this.#doubt;
    const ageMs = Math.round(this.#deps.clock.nowMs() - sinceMs);
    if (jumpMs === undefined) return { kind: 'noMajority', ageMs };
    const holdMs = this.#holdMs(jumpMs);
    const end = Number.isFinite(holdMs) && { endsInMs: Math.round(holdMs - ageMs) };
    return { kind: 'jump', ageMs, jumpMs: Math.round(jumpMs), ...end };
  }

  /** Trusts a clock that has jumped, on an operator's word. */
  accept(): void {
    const { clock } = this.#deps;
    if (this.doubt()?.kind === 'jump') this.#trust(clock.wallTimeMs(), clock.nowMs());
  }

  #shared(timesMs: readonly number[], size: number, monotonicMs: number): number {
    const { settings, storedMs } = this.#deps;
    for (const timeMs of timesMs) {
      const near = timesMs.filter((other) => Math.abs(other - timeMs) <= settings.clockToleranceMs);
      if (2 * near.length > size) return this.#trust(timeMs, monotonicMs);
    }
    if (this.#offsetMs === undefined) {
      // A clock before the logged time is wrong. Of the others, the earliest is the likeliest.
      const earliestMs = (storedMs ?? 0) - settings.clockToleranceMs;
      const possible = timesMs.filter((timeMs) => timeMs >= earliestMs);
      this.#offsetMs = (possible.length > 0 ? Math.min(...possible) : earliestMs) - monotonicMs;
    }
    if (this.#doubt === undefined || this.#doubt.jumpMs !== undefined) {
      this.#doubt = { sinceMs: monotonicMs, jumpMs: undefined };
    }
    return monotonicMs + this.#offsetMs;
  }

  #alone(wallMs: number, monotonicMs: number): number {
    const { clockJumpMs, dayMs } = this.#deps.settings;
    this.#offsetMs ??= (this.#deps.storedMs ?? wallMs) - monotonicMs;
    const expectedMs = monotonicMs + this.#offsetMs;
    const jumpMs = wallMs - expectedMs;
    const aheadLimitMs = this.#isResuming ? Math.max(clockJumpMs, dayMs) : clockJumpMs;
    if (jumpMs >= -clockJumpMs && jumpMs <= aheadLimitMs) return this.#trust(wallMs, monotonicMs);
    const known = this.#doubt;
    if (known?.jumpMs === undefined || Math.abs(known.jumpMs - jumpMs) > clockJumpMs) {
      this.#doubt = { sinceMs: monotonicMs, jumpMs };
    } else if (monotonicMs - known.sinceMs >= this.#holdMs(known.jumpMs)) {
      return this.#trust(wallMs, monotonicMs);
    }
    return Math.max(wallMs, expectedMs);
  }

  #holdMs(jumpMs: number): number {
    const lengthMs = Math.abs(jumpMs);
    const needsOperator = lengthMs > MAX_UNCONFIRMED_DAYS * this.#deps.settings.dayMs;
    return needsOperator ? Number.POSITIVE_INFINITY : lengthMs * HOLD_RATIO;
  }

  #trust(timeMs: number, monotonicMs: number): number {
    this.#offsetMs = timeMs - monotonicMs;
    this.#isResuming = false;
    this.#doubt = undefined;
    return timeMs;
  }
}
