/** Finds the copies of a block by their bytes on the simulated disks, never by asking a node. */

import { crc32c } from '@node-rs/crc32';
import { SimFolder, SimInode } from 'kontiki/internal/simulator';
import { RECORD_HEADER_BYTES } from '#src/datanode/storage/pack-records.js';
import { SECTOR_BYTES } from '../world/bad-sectors.js';
import type { Machine } from '../world/machine.js';
import type { Volume } from '../world/volume.js';
import type { Block } from './ledger.js';
import { pieceIn } from './pieces.js';
import { hasBrokenTrailer, SMALL_BYTES } from './trailers.js';

export interface Copy {
  readonly volume: Volume;
  readonly file: SimInode;
  /** Its name and its bytes survive a power failure. */
  readonly isDurable: boolean;
  /** Present if it is a piece. */
  readonly shardId: number | undefined;
}

/** A block, or a piece of one. */
export interface Part extends Pick<Block, 'localId' | 'bytes'> {
  /** It is corrupt if its trailer is (O-50d). */
  readonly includesTrailer?: boolean;
}

const LENGTH_AT = 20;

const bufferOf = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/** Whether a file of the block's container with this name and content has the whole block. */
export function holds(
  name: string,
  content: Uint8Array,
  { localId, bytes, includesTrailer }: Part,
): boolean {
  const endsWell = (start: number): boolean =>
    !includesTrailer || !hasBrokenTrailer(bufferOf(content), start + bytes.length);
  if (name === `${localId}.block`) {
    return bytes.equals(content.subarray(0, bytes.length)) && endsWell(0);
  }
  if (!name.endsWith('.pack') || content.length < bytes.length) return false;
  const pack = bufferOf(content);
  for (
    let at = pack.indexOf(bytes, RECORD_HEADER_BYTES);
    at >= 0;
    at = pack.indexOf(bytes, at + 1)
  ) {
    const header = pack.subarray(at - RECORD_HEADER_BYTES, at);
    const isOwn = isHeaderOf(localId, bytes.length, header) || hasLostHeader(pack, at);
    if (isOwn && endsWell(at)) return true;
  }
  return false;
}

/** A bad sector may have taken the header and none of the bytes, which their row still finds. */
function hasLostHeader(pack: Buffer, at: number): boolean {
  const start = SECTOR_BYTES * Math.floor((at - RECORD_HEADER_BYTES) / SECTOR_BYTES);
  const end = start + SECTOR_BYTES;
  return end <= at && pack.subarray(start, end).every((byte) => byte === 0);
}

/**
 * Bits may have flipped in the id, and one more anywhere, which loses no byte. The header's
 * checksum then tells.
 */
function isHeaderOf(localId: number, length: number, header: Buffer): boolean {
  if (header.readDoubleBE(0) === localId) return true;
  const matches = (one: Buffer): boolean =>
    crc32c(one.subarray(0, -4)) === one.readUInt32BE(RECORD_HEADER_BYTES - 4);
  const lengthBits = header.readUInt32BE(LENGTH_AT) ^ length;
  if ((lengthBits & (lengthBits - 1)) !== 0 || matches(header)) return false;
  const restored = Buffer.from(header);
  restored.writeDoubleBE(localId, 0);
  if (matches(restored)) return true;
  for (let bit = 64; bit < 8 * RECORD_HEADER_BYTES; bit++) {
    const flipped = Buffer.from(restored);
    flipped.writeUInt8(flipped.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3);
    if (matches(flipped)) return true;
  }
  return false;
}

/** What a container, or one of its shards, must hold of a block. Undefined if that is nothing. */
export function partIn(block: Block, id: number): Part | undefined {
  if (id === block.containerId) return block;
  const shard = block.shards.get(id);
  const bytes = shard && pieceIn(block, id, shard);
  const includesTrailer = block.bytes.length > SMALL_BYTES;
  return bytes?.length ? { localId: block.localId, bytes, includesTrailer } : undefined;
}

/** The intact replicas and pieces. */
export function copiesOf(block: Block, volumes: readonly Volume[]): Copy[] {
  const copies: Copy[] = [];
  const ids = [block.containerId, ...block.shards.keys()];
  for (const volume of volumes) {
    for (const [directory, id] of volume.containerRoots.flatMap((root) =>
      ids.map((one) => [`${root}/${one}`, one] as const),
    )) {
      const folder = volume.tree.find(directory);
      const part = folder && partIn(block, id);
      if (!(folder instanceof SimFolder) || part === undefined) continue;
      for (const [name, file] of folder.entries) {
        if (!(file instanceof SimInode) || !holds(name, file.content, part)) continue;
        const hasName = volume.tree.findDurable(`${directory}/${name}`) === file;
        const isDurable = hasName && holds(name, file.durable, part);
        copies.push({
          volume,
          file,
          isDurable,
          shardId: id === block.containerId ? undefined : id,
        });
      }
    }
  }
  return copies;
}

export const replicasAmong = (copies: readonly Copy[]): Copy[] =>
  copies.filter(({ shardId }) => shardId === undefined);

/** The machines with a replica. */
export function holdersOf(copies: readonly Copy[]): Set<Machine> {
  return new Set(replicasAmong(copies).map(({ volume }) => volume.owner));
}

export function describeBlock({ containerId, localId, value }: Block): string {
  return `block ${localId} of container ${containerId} (${value})`;
}
