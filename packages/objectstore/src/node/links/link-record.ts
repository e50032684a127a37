/** Turns the results of the probes of one peer into a `Link`. Pure. */
import { BROKEN_MS, type Link, PROBE_EVERY_MS, type ProbedPort, type Quality } from './link.js';

/** `control` is the small probe of that port, and `large` the large one. */
export type ProbeKind = ProbedPort | 'large';

/** The times of a small and a large probe that were sent together. */
export interface Timing {
  readonly smallMs: number;
  readonly largeMs: number;
  /** The large probe had the size for a link that is suspected of being slow. */
  readonly isBulky: boolean;
  /** How late the timers of the two processes have been, together. */
  readonly lagMs: number;
}

/** Within this time every other node notices too that a link works again. */
const STEADY_MS = 4 * PROBE_EVERY_MS;
/** The time of a large probe at about 20 Mbit/s, and that of a bulky one. */
const SLOW_MS = { large: 4, bulky: 25 };
/** TCP's slow start costs a bulky probe up to this many further round trips. */
const BULKY_ROUND_TRIPS = 3;
const SLOW_SAMPLES = 3;
/** A slow link often looks fast while nothing else uses it, or when a reply is read late. */
const FAST_SAMPLES = 5;
/** A slow link that is full loses large probes too, but lets one pass within this time. */
const CONGESTED_MS = 30_000;
const ROUND_TRIP_SAMPLES = 60;

export class LinkRecord {
  readonly #heardAtMs = new Map<ProbeKind, number>();
  /** The kinds whose probes have had a reply. */
  readonly #proven = new Set<ProbeKind>();
  readonly #roundTripsMs: number[] = [];
  #recoveredAtMs = Number.POSITIVE_INFINITY;
  #smallSinceMs = Number.POSITIVE_INFINITY;
  #largeLostAtMs = Number.NEGATIVE_INFINITY;
  #hasLostLarge = false;
  #slowSamples = 0;
  #fastSamples = 0;
  #isSlow = false;

  /** Whether the next large probe should be bulky. After a loss it is not, so that it may pass. */
  get isSuspected(): boolean {
    if (this.#hasLostLarge) return false;
    return this.#isSlow || this.#slowSamples > 0;
  }

  /** The shortest of the recent round trips. */
  get roundTripMs(): number {
    return Math.min(...this.#roundTripsMs);
  }

  /** Sets the kinds of probes that are sent from now on. */
  expect(kinds: readonly ProbeKind[], nowMs: number): void {
    for (const kind of this.#heardAtMs.keys()) {
      if (kinds.includes(kind)) continue;
      this.#heardAtMs.delete(kind);
      this.#proven.delete(kind);
    }
    for (const kind of kinds) if (!this.#heardAtMs.has(kind)) this.#heardAtMs.set(kind, nowMs);
  }

  replied(kind: ProbeKind, nowMs: number): void {
    const heardAtMs = this.#heardAtMs.get(kind);
    if (heardAtMs === undefined) return;
    if (!this.#proven.has(kind) || nowMs - heardAtMs >= BROKEN_MS) {
      this.#recoveredAtMs = nowMs;
      if (kind === 'control') this.#smallSinceMs = nowMs;
    }
    this.#proven.add(kind);
    this.#heardAtMs.set(kind, nowMs);
  }

  /** A large probe that was sent at this time has had no reply. */
  lostLarge(sentAtMs: number): void {
    this.#largeLostAtMs = sentAtMs;
    this.#hasLostLarge = true;
  }

  /** A slow large probe only raises the suspicion, because its few milliseconds may be chance. */
  timed({ smallMs, largeMs, isBulky, lagMs }: Timing): void {
    this.#hasLostLarge = false;
    if (this.#roundTripsMs.push(smallMs) > ROUND_TRIP_SAMPLES) this.#roundTripsMs.shift();
    const limitMs = isBulky
      ? SLOW_MS.bulky + BULKY_ROUND_TRIPS * this.roundTripMs + 2 * lagMs
      : SLOW_MS.large;
    const isSlow = largeMs - smallMs > limitMs;
    this.#slowSamples = isSlow ? this.#slowSamples + 1 : 0;
    this.#fastSamples = isSlow ? 0 : this.#fastSamples + 1;
    if (this.#slowSamples > SLOW_SAMPLES) this.#isSlow = true;
    if (this.#fastSamples >= FAST_SAMPLES) this.#isSlow = false;
  }

  /** This process was paused for so long, which is no silence of the peer. */
  excuse(pauseMs: number, nowMs: number): void {
    for (const [kind, atMs] of this.#heardAtMs) {
      this.#heardAtMs.set(kind, Math.min(nowMs, atMs + pauseMs));
    }
    this.#recoveredAtMs = Math.max(this.#recoveredAtMs, nowMs);
  }

  linkAt(nowMs: number): Link {
    const silentMs: Partial<Record<ProbedPort, number>> = {};
    for (const [kind, atMs] of this.#heardAtMs) {
      const port = kind === 'large' ? 'control' : kind;
      silentMs[port] = Math.max(silentMs[port] ?? 0, nowMs - atMs);
    }
    return { quality: this.#qualityAt(nowMs), silentMs };
  }

  #qualityAt(nowMs: number): Quality {
    const isSilent = (kind: ProbeKind): boolean =>
      nowMs - (this.#heardAtMs.get(kind) ?? nowMs) >= BROKEN_MS;
    const smallAtMs = this.#heardAtMs.get('control') ?? Number.NEGATIVE_INFINITY;
    const hasSmallPassed =
      this.#smallSinceMs <= this.#largeLostAtMs &&
      smallAtMs >= this.#largeLostAtMs + PROBE_EVERY_MS / 2;
    const largeSilentMs = nowMs - (this.#heardAtMs.get('large') ?? nowMs);
    if (this.#isSlow && !isSilent('control') && largeSilentMs < CONGESTED_MS) return 'slow';
    if (isSilent('large') && !isSilent('control') && hasSmallPassed) return 'lossy';
    if (nowMs - this.#recoveredAtMs < STEADY_MS) return 'unsteady';
    return this.#slowSamples > 0 ? 'doubtful' : 'sound';
  }
}
