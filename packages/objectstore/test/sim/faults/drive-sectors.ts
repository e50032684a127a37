/** Bad sectors in the files of one drive that the node's policy can do without. */
import { SimInode } from 'kontiki/internal/simulator';
import { STAMP_FILE } from '#src/mirror/roster.js';
import { pick } from '../scenario.js';
import { copiesOf } from '../workload/copies.js';
import { isRecoverable } from '../workload/pieces.js';
import { remapSectors, SECTOR_BYTES, spoilSector } from '../world/bad-sectors.js';
import { currentPlaces } from '../world/places.js';
import type { Volume } from '../world/volume.js';
import type { FaultContext } from './fault.js';

/** With fewer copies of the metadata, the others may be no quorum. */
const LEAST_COPIES = 3;

/** A drive without which every block can still be read. */
export function spareDrive({ run, random, machine }: FaultContext): Volume | undefined {
  const isSpare = (volume: Volume): boolean => {
    const others = machine.blockVolumes.filter((one) => one !== volume);
    return run.ledger.needed.every((block) => {
      const durable = copiesOf(block, others).filter(({ isDurable }) => isDurable);
      return copiesOf(block, [volume]).length === 0 || isRecoverable(block, durable);
    });
  };
  return random.pick(machine.blockVolumes.filter(isSpare));
}

function spoil(context: FaultContext, volume: Volume, path: string, file: SimInode): void {
  const { run, random, machine, tell } = context;
  const at = SECTOR_BYTES * random.below(Math.ceil(file.sizeBytes / SECTOR_BYTES));
  const givesErrors = random.chance(70);
  tell(`${volume.name}${path} has a sector at ${at} that ${givesErrors ? 'fails' : 'is zero'}`);
  run.tolerance.harm(machine, [volume], () => spoilSector(file, at, givesErrors), true);
}

export function spoilPacksAndManifests(context: FaultContext, volume: Volume): void {
  const { run, random } = context;
  for (const kind of [/\.pack$/, /\/manifest$/]) {
    const files = volume.blockFiles.filter(([path, file]) => kind.test(path) && file.sizeBytes > 0);
    for (let left = files.length > 0 ? 1 + random.below(6) : 0; left > 0; left--) {
      spoil(context, volume, ...pick(random, files));
      run.reach('bad sector in a container');
    }
  }
}

/**
 * Spoils the drive's `disk.json` or `mirror.json`, which takes it out of use. The result stands for
 * the operator who repairs that drive, after which the sector reads as zeros.
 */
export function spoilRecord(context: FaultContext, volume: Volume): (() => void) | undefined {
  const { run, random, machine } = context;
  const copies = currentPlaces(machine);
  if (new Set(copies.map((one) => one.volume)).size < LEAST_COPIES) return undefined;
  const stamps = copies.flatMap((one) =>
    one.volume === volume ? `${one.path}/${STAMP_FILE}` : [],
  );
  const path = pick(random, ['/disk.json', ...stamps]);
  const file = volume.tree.find(path);
  if (!(file instanceof SimInode)) return undefined;
  spoil(context, volume, path, file);
  volume.hasLostMetadata ||= stamps.length > 0;
  volume.isBroken = true;
  run.reach('bad sector in the record of a drive');
  return () => {
    remapSectors(file);
    volume.isBroken = false;
  };
}
