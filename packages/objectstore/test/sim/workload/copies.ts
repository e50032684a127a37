/** Finds the copies of a block by their bytes on the simulated disks, never by asking a node. */
import { SimFolder, SimInode } from 'kontiki/internal/simulator';
import { RECORD_HEADER_BYTES } from '#src/datanode/storage/packs.js';
import type { Machine } from '../world/machine.js';
import type { Volume } from '../world/volume.js';
import type { Block } from './ledger.js';

export interface Copy {
  readonly volume: Volume;
  readonly file: SimInode;
  /** Its name and its bytes survive a power failure. */
  readonly isDurable: boolean;
}

const bufferOf = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/** Whether a file of the block's container with this name and content has the whole block. */
export function holds(name: string, content: Uint8Array, { localId, bytes }: Block): boolean {
  if (name === `${localId}.block`) return bytes.equals(content.subarray(0, bytes.length));
  if (!name.endsWith('.pack') || content.length < bytes.length) return false;
  const pack = bufferOf(content);
  for (
    let at = pack.indexOf(bytes, RECORD_HEADER_BYTES);
    at >= 0;
    at = pack.indexOf(bytes, at + 1)
  ) {
    if (pack.readDoubleBE(at - RECORD_HEADER_BYTES) === localId) return true;
  }
  return false;
}

/**
 * The machines on which a flipped bit has hit only the header of the block's record. Their indexes
 * know where the bytes are, so they serve the block and have nothing to repair.
 */
export function holdersDespiteHeader({ rottenOn, containerId, bytes }: Block): Machine[] {
  const hasBytes = ([path, file]: readonly [string, SimInode]): boolean =>
    path.includes(`/containers/${containerId}/`) && bufferOf(file.content).includes(bytes);
  return [...rottenOn].filter(
    ({ isRetired, volumes }) => !isRetired && volumes.some((one) => one.blockFiles.some(hasBytes)),
  );
}

/** The intact copies. */
export function copiesOf(block: Block, volumes: readonly Volume[]): Copy[] {
  const copies: Copy[] = [];
  for (const volume of volumes) {
    for (const root of volume.containerRoots) {
      const directory = `${root}/${block.containerId}`;
      const folder = volume.tree.find(directory);
      for (const [name, file] of folder instanceof SimFolder ? folder.entries : []) {
        if (!(file instanceof SimInode) || !holds(name, file.content, block)) continue;
        const hasName = volume.tree.findDurable(`${directory}/${name}`) === file;
        copies.push({ volume, file, isDurable: hasName && holds(name, file.durable, block) });
      }
    }
  }
  return copies;
}

export function holdersOf(copies: readonly Copy[]): Set<Machine> {
  return new Set(copies.map(({ volume }) => volume.owner));
}

export function describeBlock({ containerId, localId, value }: Block): string {
  return `block ${localId} of container ${containerId} (${value})`;
}
