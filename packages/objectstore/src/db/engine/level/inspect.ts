/**
 * Verifies the manifest, logs and tables' sizes of a closed LevelDB database, and changes no
 * file. When LevelDB opens, it skips what it cannot read and deletes what it then finds unused.
 */

import type { VirtualFileSystem } from 'kontiki';
import { corruption } from '../../records.js';
import type { Batch, StoredTable } from '../types.js';
import { ByteReader, MalformedFile } from './bytes.js';
import { checkFile, forEachFile, parseFile } from './files.js';
import { readLog } from './log-file.js';
import { logsOf, type Manifest, readManifest } from './manifest.js';

/** LevelDB numbers its changes. A batch has those after `before`, up to and including `last`. */
export interface LoggedBatch {
  readonly before: number;
  readonly last: number;
  changes(): Batch;
}

export interface Inspection {
  /** The number of the last change that the files hold. */
  readonly written: number;
  /** The number that LevelDB continues from. It also counts a last write that failed. */
  readonly sequence: number;
  /** The batches that are not in a table yet, in order and without gaps. */
  readonly batches: readonly LoggedBatch[];
  readonly logPaths: readonly string[];
  readonly tables: readonly StoredTable[];
  /** A log that ends in wrong bytes, which LevelDB will drop. */
  readonly tornLog: string | undefined;
}

export async function inspect(fs: VirtualFileSystem, directory: string): Promise<Inspection> {
  const manifest = await readManifest(fs, directory);
  await forEachFile(manifest.tables, ({ name, sizeBytes }) =>
    checkFile(directory, name, async (path) => {
      const found = (await fs.stat(path)).sizeBytes;
      if (found !== sizeBytes)
        throw new MalformedFile(`has ${found} bytes instead of ${sizeBytes}`);
    }),
  );
  return await inspectLogs(fs, directory, manifest);
}

export async function inspectLogs(
  fs: VirtualFileSystem,
  directory: string,
  manifest: Manifest,
): Promise<Inspection> {
  const { tables } = manifest;
  const logs = await logsOf(fs, directory, manifest);
  const batches: LoggedBatch[] = [];
  let tornLog: string | undefined;
  for (const name of logs) {
    const { records, endsBadly } = await parseFile(fs, directory, name, readLog);
    if (endsBadly) tornLog = name;
    for (const record of records) batches.push(batchOf(record));
  }
  // The manifest's number is that of some moment while these logs were written.
  const written = batches.at(-1)?.last ?? manifest.sequence;
  const hasGap = batches.some(({ before }, index) =>
    index === 0 ? before > manifest.sequence : before !== batches[index - 1]?.last,
  );
  if (hasGap) {
    throw corruption(directory, `a batch of writes is missing from ${logs.join(' or ')}`);
  }
  const logPaths = logs.map((name) => `${directory}/${name}`);
  return {
    written,
    sequence: Math.max(written, manifest.sequence),
    batches,
    logPaths,
    tornLog,
    tables,
  };
}

/** The number of the first change (8 bytes), their count (4), then the changes. */
export function batchOf(record: Buffer): LoggedBatch {
  const before = Number(record.readBigUInt64LE(0)) - 1;
  return {
    before,
    last: before + record.readUInt32LE(8),
    changes() {
      const changes = new Map<string, string | undefined>();
      for (const input = new ByteReader(record.subarray(12)); !input.isAtEnd; ) {
        const isDeletion = input.integer(1) === 0;
        changes.set(input.bytes().toString(), isDeletion ? undefined : input.bytes().toString());
      }
      return changes;
    },
  };
}
