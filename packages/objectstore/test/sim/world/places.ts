/** The places of a machine that have copies of its metadata, as its disks tell. */
import { SimInode } from 'kontiki/internal/simulator';
import { decodeStamp, STAMP_FILE, type Stamp } from '#src/mirror/roster.js';
import { HOME, type Machine } from './machine.js';
import type { Volume } from './volume.js';

export interface StampedPlace {
  readonly volume: Volume;
  /** Within the volume. */
  readonly path: string;
  readonly stamp: Stamp;
}

const decoded = new WeakMap<SimInode, { readonly bytes: Uint8Array; stamp: Stamp | undefined }>();

/** The stamp that a power failure would leave in a folder. */
export function durableStampOf(volume: Volume, path: string): Stamp | undefined {
  const file = volume.tree.findDurable(`${path}/${STAMP_FILE}`);
  if (!(file instanceof SimInode)) return undefined;
  const known = decoded.get(file);
  if (known !== undefined && Buffer.compare(known.bytes, file.durable) === 0) return known.stamp;
  const stamp = decodeStamp(path, file.durable);
  decoded.set(file, { bytes: file.durable.slice(), stamp });
  return stamp;
}

/** Those on all its volumes, mounted or not, with the latest roster first. */
export function stampedPlaces(machine: Machine): StampedPlace[] {
  const inside = machine.diskPaths.filter((path) => path.startsWith(`${HOME}/`));
  const folders: (readonly [Volume, string])[] = [
    [machine.home, ''],
    [machine.root, HOME],
    ...[...new Set(inside)].map(
      (path) => [machine.home, `${path.slice(HOME.length)}/metadata`] as const,
    ),
    ...machine.disks.map((volume) => [volume, '/metadata'] as const),
  ];
  return folders
    .flatMap(([volume, path]) => {
      const stamp = durableStampOf(volume, path);
      return stamp === undefined ? [] : [{ volume, path, stamp }];
    })
    .sort((a, b) => b.stamp.roster.generation - a.stamp.roster.generation);
}

/** The copies from which a start with all volumes would go on. */
export function currentPlaces(machine: Machine): Pick<StampedPlace, 'volume' | 'path'>[] {
  const places = stampedPlaces(machine);
  const [latest] = places;
  if (latest === undefined) return [{ volume: machine.home, path: '' }];
  const { members, generation } = latest.stamp.roster;
  return places.filter(
    ({ stamp }) => members.includes(stamp.placeId) && stamp.history.includes(generation),
  );
}

/** Whether the node's metadata outlasts these volumes, in copies that no fault has touched. */
export function outlasts(machine: Machine, lost: readonly Volume[]): boolean {
  const current = currentPlaces(machine);
  if (!current.some(({ volume }) => lost.includes(volume))) return true;
  const isRunning = (volume: Volume): boolean =>
    machine.process === undefined ||
    machine.copies.some((one) => machine.locate(one)[0] === volume);
  return current.some(
    ({ volume }) =>
      !lost.includes(volume) &&
      volume !== machine.root &&
      !volume.isUnreliable &&
      isRunning(volume),
  );
}
