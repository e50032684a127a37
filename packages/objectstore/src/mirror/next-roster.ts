/** Describes the places that are in use as a roster. */
import type { Runtime } from 'kontiki';
import { isOutOfSpace } from '../drive/errors.js';
import type { Place } from './place.js';
import { isBlank, type Roster, type SharedStamp } from './roster.js';
import { isOfProcess } from './shortfall.js';

export function entryOf(
  { device, path, isDirectory }: Place,
  id: string,
): Roster['places'][number] {
  return isDirectory ? { id, device, directory: path } : { id, device, path };
}

/** The random part keeps two histories from drawing the same number after a clock was set back. */
export function nextGeneration({ clock, random }: Runtime, last: number): number {
  return Math.max(1000 * Math.floor(clock.wallTimeMs()), last + 1) + (random.nextUint32() % 1000);
}

interface InUse {
  readonly members: readonly Place[];
  readonly voters: readonly Place[];
  readonly wanted: number;
}

/** It has no quorum yet. */
export function nextRoster(
  runtime: Runtime,
  { roster, history, announced = [] }: SharedStamp,
  { members, voters, wanted }: InUse,
  known: readonly Place[],
): Roster {
  const { path, mountPoint } = voters.find(({ isDirectory }) => isDirectory) ?? {};
  const lastDirectory = path && mountPoint ? { path, mountPoint } : roster.lastDirectory;
  const generations = [...history, ...announced.map((one) => one.generation)];
  const hasLostTo = (isCause: (problem: unknown) => boolean): boolean =>
    known.some(({ id = '', problem }) => roster.members.includes(id) && isCause(problem));
  const hasRisen = !isBlank({ roster }) && (wanted > roster.wanted || roster.isGrowing === true);
  const isGrowing = hasRisen || hasLostTo(isOfProcess);
  const wasFull = roster.wasFull === true || hasLostTo(isOutOfSpace);
  return {
    generation: nextGeneration(runtime, Math.max(0, ...generations)),
    members: members.map(({ id }) => id as string),
    wanted,
    ...(isGrowing && members.length < wanted && { isGrowing }),
    ...(wasFull && members.length < wanted && { wasFull }),
    places: voters.map((one) => entryOf(one, one.id as string)),
    ...(lastDirectory && { lastDirectory }),
  };
}
