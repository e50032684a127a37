import type { VirtualFile } from 'kontiki';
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
  const { localId, chunks } = block;
  const [chunk] = chunks;
  if (chunk === undefined) return undefined;
  takeSpace(container, lengthOf(chunks));
  if (chunks.length === 1 && chunk.length <= SMALL_BLOCK_BYTES) {
    return container.packs.append({ localId, chunk, data: await read(chunk) });
  }
  await replaceBlockFile(environment, container, localId, async (file) => {
    for (const piece of piecesOf(block)) await file.writev([await read(piece)], piece.offset);
  });
  return undefined;
}

/** Counts a block that is about to be stored against the free space of its container's disk. */
export function takeSpace({ disk, id }: Container, sizeBytes: number): void {
  if (disk === undefined || disk.freeBytes === 0) {
    throw new StoreError('ClusterFull', `the disk of container ${id} is full or has failed`);
  }
  disk.consume(sizeBytes);
}

/** Any former file of the block stays until `fill` has written the new one, and that is durable. */
export async function replaceBlockFile(
  environment: Environment,
  container: Container,
  localId: number,
  fill: (file: VirtualFile) => Promise<void>,
): Promise<void> {
  const { fs, files } = environment;
  const path = container.blockPath(localId);
  const file = await fs.open(`${path}.new`, 'w');
  try {
    await fill(file);
    await file.datasync();
    await fs.rename(`${path}.new`, path);
  } finally {
    await file.close();
    await removeFile(environment, `${path}.new`);
  }
  files.forget(path);
  container.syncLater();
}
