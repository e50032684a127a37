/**
 * Which drives may change a roster, and which may start a node (spec: O-84). Pure.
 *
 * This is dynamic voting: the drives of one roster decide on the next.
 *
 * 1. A roster is stored only after a quorum of the one before has its announcement.
 * 2. A start needs a quorum of the latest roster that it finds, while the drives that it does not
 *    find are none. So it meets the announcement of any later roster.
 * 3. An announced roster may have been stored elsewhere. So it binds in both rules, until a later
 *    one is stored.
 */
import { domainsOf } from './placement.js';
import { isCurrent, type Roster, type Stamp } from './roster.js';

/** Says which places belong to a set, by their ids. */
type Has = (id: string) => boolean;
type Shape = Pick<Roster, 'places' | 'wanted'>;

function countDrives({ places }: Shape, has: Has): number {
  const domains = domainsOf(places);
  return new Set(places.flatMap(({ id }, n) => (has(id) ? domains[n] : []))).size;
}

/**
 * How many drives make a quorum: all but M, or a majority if that is fewer. `before` is given while
 * drives are missing. Failures that come one by one then do not wear the quorum down: beyond M of
 * them, the node goes on only with enough drives for all its copies.
 */
export function quorumFor(roster: Shape, before?: Roster): number {
  const { wanted } = roster;
  const drives = countDrives(roster, () => true);
  const floor = before?.wanted === wanted ? Math.min(sizeOf(before), wanted) : 1;
  return Math.max(floor, Math.min(drives - (wanted - 1), (drives >> 1) + 1));
}

const sizeOf = (roster: Roster): number => roster.quorum ?? quorumFor(roster);

/** A full set of copies is a quorum, and so are enough drives with one copy among them. */
function isQuorumOf(roster: Roster, has: Has): boolean {
  const { members, places, wanted } = roster;
  if (members.length >= wanted && members.every(has)) return true;
  if (places.every(({ id }) => has(id))) return true;
  return members.some(has) && countDrives(roster, has) >= sizeOf(roster);
}

/** Whether a quorum is left after any M of its drives have failed. */
export const survivesParity = (roster: Roster): boolean =>
  countDrives(roster, () => true) - (roster.wanted - 1) >= sizeOf(roster);

export const isQuorum = (rosters: readonly Roster[], has: Has): boolean =>
  rosters.every((roster) => isQuorumOf(roster, has));

const isOnlyQuorum = (rosters: readonly Roster[], has: Has): boolean =>
  rosters.every((roster) => isQuorumOf(roster, has) && !isQuorumOf(roster, (id) => !has(id)));

export interface Standing {
  /** The latest roster that any of the places has stored. */
  readonly latest: Roster;
  /** The different rosters that were announced after it. */
  readonly announced: Roster[];
  /** The places have every acknowledged write, and may go on. */
  readonly isProven: boolean;
  readonly isHere: Has;
}

const byAge = (a: Roster, b: Roster): number => a.generation - b.generation;

/**
 * Only the places of a binding roster are asked. One that was left out may keep an abandoned
 * announcement, which looks later if the clock was set back.
 */
function announcedAfter(latest: Roster, stamps: readonly Stamp[]): Roster[] {
  const later: Roster[] = [];
  const asked = new Set(latest.places.map(({ id }) => id));
  for (const id of asked) {
    const { announced = [] } = stamps.find(({ placeId }) => placeId === id) ?? {};
    for (const roster of announced.filter((one) => byAge(one, latest) > 0)) {
      later.push(roster);
      for (const place of roster.places) asked.add(place.id);
    }
  }
  // Starts that crash again and again announce the same drives each time.
  const keyOf = (roster: Roster): string => JSON.stringify({ ...roster, generation: 0 });
  return [...new Map(later.sort(byAge).map((one) => [keyOf(one), one])).values()];
}

/** What the stamps that a start has found say together. There is at least one. */
export function standingOf(stamps: readonly Stamp[]): Standing {
  const latest = stamps.map(({ roster }) => roster).reduce((a, b) => (byAge(a, b) < 0 ? b : a));
  const announced = announcedAfter(latest, stamps);
  // A member that was put back from an image has forgotten what it was told.
  const voters = stamps.filter(
    (stamp) => !latest.members.includes(stamp.placeId) || isCurrent(stamp, latest),
  );
  const isHere: Has = (id) => voters.some(({ placeId }) => placeId === id);
  return { latest, announced, isProven: isOnlyQuorum([latest, ...announced], isHere), isHere };
}

/** What binds a node's first roster: half of the places that may have a blank stamp (O-87a). */
export function foundersOf(founders: readonly { id: string; path: string }[]): Roster {
  const places = founders.map(({ id, path }) => ({ id, path, device: '' }));
  const members = places.map(({ id }) => id);
  return { generation: 0, members, wanted: 1, places, quorum: Math.ceil(places.length / 2) };
}

/** Whether blank stamps prove that so many unreadable places have acknowledged nothing. */
export function provesUnfinished(blanks: readonly Stamp[], unreadable: number): boolean {
  const isHere: Has = (id) => blanks.some(({ placeId }) => placeId === id);
  const announced = blanks.flatMap((stamp) => stamp.announced ?? []);
  return unreadable === 0 || (blanks.length > unreadable && isOnlyQuorum(announced, isHere));
}

/** Where the places of these rosters were that do not belong to the set. */
export function pathsBeyond(rosters: readonly Roster[], has: Has): string[] {
  const others = rosters.flatMap(({ places }) => places).filter(({ id }) => !has(id));
  return [...new Set(others.flatMap(({ path, directory }) => path ?? directory ?? []))].sort();
}
