import { type Runtime, randomInteger } from '../../common/runtime.js';

/** Waits for a random time of up to `longestMs`, using the given runtime. */
export function pause({ timers, random }: Runtime, longestMs: number): Promise<void> {
  return new Promise((resolve) => {
    timers.schedule(randomInteger(random, 1, longestMs), resolve);
  });
}
