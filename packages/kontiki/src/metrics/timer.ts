import { Histogram } from './histogram.js';

const MICROSECOND_IN_MS = 0.001;

/** A histogram of durations in milliseconds, with microsecond resolution. */
export class Timer extends Histogram {
  constructor() {
    super(MICROSECOND_IN_MS);
  }
}
