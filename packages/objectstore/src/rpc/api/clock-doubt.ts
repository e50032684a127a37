import { durationText } from '../../model/text.js';
import type { ClockDoubt } from './om-api.js';

/** Says why deletion by time is held back, for the log and for `status`. */
export function describeDoubt(doubt: ClockDoubt): { what: string; next: string } {
  const { kind, jumpMs = 0, endsInMs } = doubt;
  const held = 'so lifecycle rules are paused and space is freed later';
  if (kind === 'noMajority') {
    const what = `No majority of the OM's members agrees on the time, ${held}`;
    return { what, next: 'Correct the clocks, and start the members that are down' };
  }
  const jump =
    jumpMs < 0
      ? `went back by ${durationText(-jumpMs)}`
      : `jumped ahead by ${durationText(jumpMs)}, or its node was off for that long`;
  const end = endsInMs === undefined ? '' : `, or wait ${durationText(endsInMs)}`;
  return {
    what: `The clock of the OM's only voter ${jump}, ${held}`,
    next: `Correct the clock. If it is right, run \`kontiki-objectstore accept-clock\`${end}`,
  };
}
