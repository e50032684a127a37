/** The methods of the OM for the cluster's time. */
import type { Empty } from '../control/service.js';

/** Why the OM holds back deletion by time. */
export interface ClockDoubt {
  /** `noMajority`: too few clocks agree. `jump`: the only voter's clock has jumped. */
  readonly kind: 'noMajority' | 'jump';
  /** How long it has lasted. */
  readonly ageMs: number;
  /** Of a jump; negative if the clock went back. */
  readonly jumpMs?: number;
  /** When the new time will be trusted. Absent if that takes an operator. */
  readonly endsInMs?: number;
}

/** What the OM's leader replies without its log. */
export interface OmClock {
  /** `isShared`: a majority of several voters has this time. */
  getTime(args: Empty): {
    timeMs: number;
    toleranceMs: number;
    isShared: boolean;
    doubt?: ClockDoubt;
  };
  /** Trusts the clock of a single voter after it has jumped. */
  acceptClock(args: Empty): ReturnType<OmClock['getTime']>;
}
