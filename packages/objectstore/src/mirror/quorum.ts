/**
 * Which drives may change a roster, and which may start a node (spec: O-84). Pure.
 *
 * This is dynamic voting: the drives of one roster decide on the next roster.
 *
 * 1. A new roster is stored only after its announcement is durable on a quorum of the previous one.
 * 2. At startup, the drives that are present must form a quorum of the latest roster that they
 *    have, and the missing drives must not form one. Any later roster was announced to a quorum,
 *    so at least one drive that is present has its announcement.
 * 3. A roster that was announced may have been stored on the missing drives. So both rules also
 *    apply to each announced roster, until a later roster is stored. These rosters are *binding*.
 *
 * A quorum is either all M + 1 copies, or a number of drives with at least one copy among them.
 * With the default policies, while no drive has failed:
 *
 * | drives | policy     | copies | quorum | drives that a startup needs |
 * |--------|------------|--------|--------|-----------------------------|
 * | 2      | `mirror-2` | 2      | 1      | 2                           |
 * | 3      | `rs-2-1`   | 2      | 2      | 2                           |
 * | 4      | `rs-2-2`   | 3      | 2      | 3                           |
 * | 5      | `rs-3-2`   | 3      | 3      | 3                           |
 * | 6      | `rs-3-3`   | 4      | 3      | 4                           |
 * | 7      | `rs-4-3`   | 4      | 4      | 4                           |
 * | 8      | `rs-4-4`   | 5      | 4      | 5                           |
 *
 * For example, take four drives with copies on A, B and C, and a vote-only folder on D.
 *
 * - C fails during a write. A and B are a quorum, so they announce and then store a roster of A, B
 *   and D. Then the write is acknowledged. D gets a copy, and becomes a member of a third roster.
 * - The machine restarts with only C and D mounted. D has the third roster, which gives C no vote.
 *   D alone is no quorum of it, so the node waits.
 * - Had the power failed before D heard of the new roster, C and D would be a quorum of the first
 *   roster. But the missing A and B would be a quorum too, so the node would still wait.
 */
import { domainsOf } from './placement.js';
import { type Roster, type Stamp, splitByProgress } from './roster.js';

/** Says which metadata folders belong to a set, by their ids. */
type Has = (id: string) => boolean;
type Shape = Pick<Roster, 'places' | 'wanted'>;

function countDrives({ places }: Shape, has: Has): number {
  const domains = domainsOf(places);
  return new Set(places.flatMap(({ id }, n) => (has(id) ? domains[n] : []))).size;
}

/**
 * How many drives make a quorum: all but M, or a majority if that is fewer. `before` is the
 * previous roster, and is given while drives are missing. The quorum then stays at M + 1 drives, or
 * at its previous size if that is less, so that failures which come one by one do not wear it down.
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
  /** The latest roster that any of the folders has stored. */
  readonly latest: Roster;
  /** The different rosters that were announced after `latest`. */
  readonly announced: Roster[];
  /** The records of the copies that have every write which was acknowledged under `latest`. */
  readonly current: Stamp[];
  /** The records of the members of `latest` that have gone back to an image from its time. */
  readonly images: Stamp[];
  /** No write was acknowledged under a later roster, so the node may start from `current`. */
  readonly isProven: boolean;
  /** Says which folders are present and have a vote. */
  readonly isHere: Has;
}

const byAge = (a: Roster, b: Roster): number => a.generation - b.generation;

/**
 * Only the folders of a binding roster are asked. A folder that was left out may keep an abandoned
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
  // Startups that crash again and again announce the same drives each time.
  const keyOf = (roster: Roster): string => JSON.stringify({ ...roster, generation: 0 });
  return [...new Map(later.sort(byAge).map((one) => [keyOf(one), one])).values()];
}

/** What the mirror records that a startup has found say together. There is at least one. */
export function standingOf(stamps: readonly Stamp[]): Standing {
  const latest = stamps.map(({ roster }) => roster).reduce((a, b) => (byAge(a, b) < 0 ? b : a));
  const announced = announcedAfter(latest, stamps);
  const binding = [latest, ...announced];
  const { current, images } = splitByProgress(latest, stamps);
  const among = (some: readonly Stamp[]) => (id: string) => some.some((one) => one.placeId === id);
  const others = stamps.filter(({ placeId }) => !latest.members.includes(placeId));
  // A member that has gone back has forgotten its announcements. That does no harm if no drive is
  // missing, since only a missing drive could have a later roster.
  const isPresent = among([...others, ...current, ...images]);
  const isComplete = binding.every(({ places }) => places.every(({ id }) => isPresent(id)));
  const isHere = isComplete && current.length > 0 ? isPresent : among([...others, ...current]);
  return { latest, announced, current, images, isProven: isOnlyQuorum(binding, isHere), isHere };
}

/** What binds a node's first roster: half of the folders that may have a blank record (O-87a). */
export function foundersOf(founders: readonly { id: string; path: string }[]): Roster {
  const places = founders.map(({ id, path }) => ({ id, path, device: '' }));
  const members = places.map(({ id }) => id);
  return { generation: 0, members, wanted: 1, places, quorum: Math.ceil(places.length / 2) };
}

/** Whether blank records prove that so many unreadable folders have acknowledged nothing. */
export function provesUnfinished(blanks: readonly Stamp[], unreadable: number): boolean {
  const isHere: Has = (id) => blanks.some(({ placeId }) => placeId === id);
  const announced = blanks.flatMap((stamp) => stamp.announced ?? []);
  return unreadable === 0 || (blanks.length > unreadable && isOnlyQuorum(announced, isHere));
}

/** The last known paths of the folders in these rosters that do not belong to the set. */
export function pathsBeyond(rosters: readonly Roster[], has: Has): string[] {
  const others = rosters.flatMap(({ places }) => places).filter(({ id }) => !has(id));
  return [...new Set(others.flatMap(({ path, directory }) => path ?? directory ?? []))].sort();
}
