/**
 * Members of different releases apply one log during a rolling upgrade, and must reach the same
 * state. Each log entry therefore names the level of the rules by which it is applied. The leader
 * raises the level once every member runs a release that knows it, and it never falls again. A
 * member of an earlier release stops at the first entry of a level that it does not know, and
 * refuses a database that has applied one; see `format.ts`.
 */
import { type Reader, residentTable } from './types.js';

/** The highest level that this release knows: 1 in 0.1.0, 2 in 0.2.0, and so on. */
export const RELEASE_LEVEL = 5;

/** The highest level of an applied entry. Absent while that is 1. */
export const LEVEL = residentTable<number>('_level');

export function levelOf(reader: Pick<Reader, 'get'>): number {
  return reader.get(LEVEL, '') ?? 1;
}

export function isKnownLevel(level: unknown): boolean {
  return typeof level === 'number' && level >= 1 && level <= RELEASE_LEVEL;
}
