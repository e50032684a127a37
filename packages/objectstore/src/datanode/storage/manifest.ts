/**
 * A conversion deletes the files that a backup of the block index describes, and makes others that
 * it does not. So each container that is built gets a copy of its rows, the file `manifest`, by
 * which a node adopts a folder that its index does not know (spec: O-57).
 *
 * Its lines are JSON: the format version, the id and the container's row; a local id and a row for
 * each block; and the CRC-32C of all lines before. Later deletions and compactions do not change
 * it.
 */

import type { VirtualFileSystem } from 'kontiki';
import { readBuffer, replaceFile, unlessMissing } from '../../common/files.js';
import { crc32c } from '../../model/crc.js';
import type { Environment } from '../environment.js';
import type { Container } from './container.js';
import { type BlockRow, type ContainerRow, MANIFEST, toBlockRow } from './rows.js';

const FORMAT_VERSION = 1;
/** The version of a manifest with a row that names a trailer. An earlier release adopts none. */
export const TRAILER_VERSION = 2;

export interface Manifest {
  readonly formatVersion: number;
  readonly id: number;
  readonly row: ContainerRow;
  readonly blocks: readonly (readonly [localId: number, row: BlockRow])[];
}

/** Describes the container as it is about to be closed. The files of its blocks must be durable. */
export async function writeManifest(
  { fs }: Environment,
  container: Container,
  result: Pick<ContainerRow, 'commitSequenceId' | 'isCorrupt'>,
): Promise<void> {
  const lineOf = (value: unknown): Buffer => Buffer.from(`${JSON.stringify(value)}\n`);
  const row = { ...container.row, ...result, state: 'closed', logEnd: undefined } as const;
  const head = { formatVersion: FORMAT_VERSION, id: container.id, row };
  const lines: Buffer[] = [];
  for await (const one of container.blocks()) {
    lines.push(lineOf([one.localId, toBlockRow(one)]));
    if (one.trailer !== undefined) head.formatVersion = TRAILER_VERSION;
  }
  lines.unshift(lineOf(head));
  lines.push(lineOf(lines.reduce((crc, line) => crc32c(line, crc), 0)));
  await replaceFile(fs, `${container.directory}/${MANIFEST}`, Buffer.concat(lines));
}

/** Undefined unless the folder has an intact manifest of the container `id`. */
export async function readManifest(
  fs: VirtualFileSystem,
  directory: string,
  id: number | undefined,
): Promise<Manifest | undefined> {
  const bytes = await unlessMissing(readBuffer(fs, `${directory}/${MANIFEST}`));
  return bytes && parseManifest(bytes, id);
}

/** Undefined unless the bytes are an intact manifest of the container `id`. */
export function parseManifest(bytes: Buffer, id: number | undefined): Manifest | undefined {
  const body = bytes.subarray(0, bytes.lastIndexOf('\n', -2) + 1);
  if (body.length === 0 || bytes.toString('utf8', body.length) !== `${crc32c(body)}\n`) {
    return undefined;
  }
  const lines = body.toString().trimEnd().split('\n');
  const head = JSON.parse(lines[0] ?? '') as Omit<Manifest, 'blocks'>;
  const isKnown = head.formatVersion === FORMAT_VERSION || head.formatVersion === TRAILER_VERSION;
  if (!isKnown || head.id !== id) return undefined;
  return { ...head, blocks: lines.slice(1).map((line) => JSON.parse(line)) };
}
