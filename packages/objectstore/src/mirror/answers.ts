/** Chooses among what several copies answer to one operation. */
import type { Runtime } from 'kontiki';
import { codeOf } from '../common/files.js';
import type { Place } from './place.js';

/** A name that one copy has and another lacks was lost by the latter, whichever call has failed. */
export const isTaken = (error: unknown): boolean =>
  codeOf(error) === 'EEXIST' || codeOf(error) === 'ENOTEMPTY';

const rankOf = (error: unknown): number =>
  isTaken(error) ? 2 : Number(codeOf(error) === 'ENOENT');

export const mostTelling = (errors: Iterable<unknown>): unknown =>
  [...errors].sort((a, b) => rankOf(b) - rankOf(a))[0];

/** A read is late after this part of its drive's deadline: one second by default. */
const LATE_SHARE = 1 / 15;

type Asked = Pick<Place, 'timeoutMs' | 'lateReads'>;

export interface Answers<One, Result> {
  /** Undefined if all have failed. */
  readonly answer?: { readonly result: Result };
  /** Those before the answer. A later one may be due to what the caller has done since. */
  readonly failures: ReadonlyMap<One, unknown>;
}

/** Asks the places in turn, each as soon as the one before has failed or is late (spec: O-133). */
export function firstAnswer<One extends Asked, Result>(
  { timers }: Pick<Runtime, 'timers'>,
  places: readonly One[],
  read: (place: One) => Promise<Result>,
): Promise<Answers<One, Result>> {
  return new Promise((resolve) => {
    const failures = new Map<One, unknown>();
    let isAnswered = false;
    const ask = async (position: number): Promise<void> => {
      const place = places[position];
      if (place === undefined || isAnswered) return;
      let isLate = false;
      const askNext = (): void => {
        isLate = true;
        place.lateReads++;
        void ask(position + 1);
      };
      const isLast = position === places.length - 1;
      const timer = isLast
        ? undefined
        : timers.schedule(place.timeoutMs * LATE_SHARE, askNext, true);
      try {
        resolve({ answer: { result: await read(place) }, failures });
        isAnswered = true;
      } catch (error) {
        if (!isAnswered) failures.set(place, error);
        if (failures.size === places.length) resolve({ failures });
        if (!isLate) void ask(position + 1);
      }
      timer?.cancel();
      if (isLate) place.lateReads--;
    };
    void ask(0);
  });
}
