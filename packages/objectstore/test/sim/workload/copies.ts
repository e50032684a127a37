/** Finds the copies of a block by their bytes on the simulated disks, never by asking a node. */
import { SimFolder, SimInode } from 'kontiki/internal/simulator';
import { RECORD_HEADER_BYTES } from '#src/datanode/storage/pack-records.js';
import type { Machine } from '../world/machine.js';
import type { Volume } from '../world/volume.js';
import type { Block } from './ledger.js';
import { pieceIn } from './pieces.js';

export interface Copy {
  readonly volume: Volume;
  readonly file: SimInode;
  /** Its name and its bytes survive a power failure. */
  readonly isDurable: boolean;
  /** Present if it is a piece. */
  readonly shardId: number | undefined;
}

const bufferOf = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/** Whether a file of the block's container with this name and content has the whole block. */
export function holds(
  name: string,
  content: Uint8Array,
  { localId, bytes }: Pick<Block, 'localId' | 'bytes'>,
): boolean {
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
 * The copies on machines where a flipped bit may have hit only the header of the block's record.
 * Their indexes know where the bytes are, so they serve the block and have nothing to repair.
 */
export function copiesDespiteHeader(block: Block): Copy[] {
  const volumes = [...block.rottenOn].flatMap((one) => (one.isRetired ? [] : one.volumes));
  return volumes.flatMap((volume) =>
    volume.blockFiles.flatMap(([path, file]) => {
      const id = Number(/\/containers\/(\d+)\//.exec(path)?.[1]);
      const part = partIn(block, id);
      if (part === undefined || !bufferOf(file.content).includes(part.bytes)) return [];
      return [
        { volume, file, isDurable: true, shardId: id === block.containerId ? undefined : id },
      ];
    }),
  );
}

/** What a container, or one of its shards, must hold of a block. Undefined if that is nothing. */
export function partIn(block: Block, id: number): Pick<Block, 'localId' | 'bytes'> | undefined {
  if (id === block.containerId) return block;
  const shard = block.shards.get(id);
  const bytes = shard && pieceIn(block, id, shard);
  return bytes?.length ? { localId: block.localId, bytes } : undefined;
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
