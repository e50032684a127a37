import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { type Chunk, lengthOf } from '../../model/checksums.js';
import { StoreError } from '../../model/errors.js';
import type { BlockData } from '../../proto/datanode-types.js';
import { type Environment, removeFile } from '../environment.js';
import { piecesOf } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import type { PackPosition } from '../storage/rows.js';

/** Stores a block in a pack, or replaces its file. The caller gives it its row. */
export async function writeCopy(
  environment: Environment,
  container: Container,
  block: BlockData,
  read: (piece: Chunk) => Promise<Uint8Array>,
): Promise<PackPosition | undefined> {
  const { fs, files } = environment;
  const { localId, chunks } = block;
  const [chunk] = chunks;
  const { disk, id } = container;
  if (chunk === undefined) return undefined;
  if (disk === undefined || disk.freeBytes === 0) {
    throw new StoreError('ClusterFull', `the disk of container ${id} is full or has failed`);
  }
  disk.consume(lengthOf(chunks));
  if (chunks.length === 1 && chunk.length <= SMALL_BLOCK_BYTES) {
    return container.packs.append({ localId, chunk, data: await read(chunk) });
  }
  const path = container.blockPath(localId);
  const file = await fs.open(`${path}.new`, 'w');
  try {
    for (const piece of piecesOf(block)) await file.writev([await read(piece)], piece.offset);
    await file.datasync();
    await fs.rename(`${path}.new`, path);
  } finally {
    await file.close();
    await removeFile(environment, `${path}.new`);
  }
  files.forget(path);
  container.syncLater();
  return undefined;
}
