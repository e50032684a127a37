/**
 * A conversion deletes the files that a backup of the block index describes, and makes others that
 * it does not. So each container that is built gets a copy of its rows, the file `manifest`, by
 * which a node adopts a folder that its index does not know (spec: O-57).
 *
 * Its lines are JSON: the format version, the id and the container's row; a local id and a row for
 * each block; and the CRC-32C of all lines before. Later deletions and compactions do not change
 * it.
 */
import { crc32c } from '@node-rs/crc32';
import { numberKey } from '../../db/keys.js';
import { codeOf, type Environment, replaceFile } from '../environment.js';
import type { Container } from './container.js';
import { reconcile } from './index-restore.js';
import {
  BLOCKS,
  type BlockRow,
  CONTAINERS,
  type ContainerRow,
  keyOf,
  MANIFEST,
  originOf,
  toBlockRow,
} from './rows.js';

const FORMAT_VERSION = 1;

interface Head {
  readonly formatVersion: number;
  readonly id: number;
  readonly row: ContainerRow;
}

/** The files of its blocks must be durable. `change` is what its row is about to get. */
export async function writeManifest(
  { fs }: Environment,
  container: Container,
  change: Partial<ContainerRow>,
): Promise<void> {
  const lineOf = (value: unknown): string => `${JSON.stringify(value)}\n`;
  const { id, row } = container;
  const head: Head = { formatVersion: FORMAT_VERSION, id, row: { ...row, ...change } };
  const parts = [Buffer.from(lineOf(head))];
  for await (const page of container.blocks()) {
    parts.push(Buffer.from(page.map((one) => lineOf([one.localId, toBlockRow(one)])).join('')));
  }
  parts.push(Buffer.from(lineOf(parts.reduce((crc, part) => crc32c(part, crc), 0))));
  await replaceFile(fs, `${container.directory}/${MANIFEST}`, Buffer.concat(parts));
}

/**
 * Gives the index the rows of a folder that it does not know, and returns the container's.
 * Undefined, with nothing changed, unless the folder has an intact manifest of this container.
 */
export async function adoptFolder(
  environment: Environment,
  { id, diskId, directory }: { id: number; diskId: string; directory: string },
): Promise<ContainerRow | undefined> {
  const { fs, index } = environment;
  const content = await fs.readFile(`${directory}/${MANIFEST}`).catch((error) => {
    if (codeOf(error) !== 'ENOENT' && codeOf(error) !== 'ENOTDIR') throw error;
    return new Uint8Array(0);
  });
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.length);
  const body = bytes.subarray(0, bytes.lastIndexOf('\n', -2) + 1);
  if (body.length === 0 || bytes.toString('utf8', body.length) !== `${crc32c(body)}\n`) {
    return undefined;
  }
  const lines = body.toString().trimEnd().split('\n');
  const head = JSON.parse(lines[0] ?? '') as Head;
  if (head.formatVersion !== FORMAT_VERSION || head.id !== id) return undefined;
  index.write((tx) => {
    for (const line of lines.slice(1)) {
      const [localId, row] = JSON.parse(line) as [number, BlockRow];
      tx.put(BLOCKS, keyOf(id, localId), row);
    }
  });
  const names = (await fs.list(directory)).map(({ name }) => name);
  const packs = names.map((name) => Number(/^(\d+)\.pack$/.exec(name)?.[1] ?? 0));
  const row: ContainerRow = {
    ...{ ...head.row, origin: originOf(head.row), diskId, scrubbedAtMs: 0, isUntidy: true },
    ...{ pipelineId: undefined, replacedDiskId: undefined, stamp: undefined },
    // Its files may have blocks that came after the manifest.
    preservedPacks: Math.max(0, ...packs),
  };
  await reconcile(environment, id, row, directory);
  return index.get(CONTAINERS, numberKey(id));
}
