/**
 * Verifies every file of a closed LevelDB database, and changes none. LevelDB itself must not see a
 * corrupt one: when it opens, it skips what it cannot read and deletes what it then finds unused.
 */

import type { VirtualFileSystem } from 'kontiki';
import { corruption } from '../../records.js';
import type { Batch } from '../types.js';
import { ByteReader, MalformedFile } from './bytes.js';
import { parseFile } from './files.js';
import { readLog } from './log-file.js';
import { logsOf, readManifest } from './manifest.js';
import { verifyTable } from './table-file.js';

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
  /** A log that ends in wrong bytes, which LevelDB will drop. */
  readonly tornLog: string | undefined;
}

export async function inspect(fs: VirtualFileSystem, directory: string): Promise<Inspection> {
  const parse = <Content>(name: string, use: (file: Buffer) => Content): Promise<Content> =>
    parseFile(fs, directory, name, use);

  const manifest = await readManifest(fs, directory);
  for (const { name, sizeBytes } of manifest.tables) {
    await parse(name, (file) => {
      if (file.length === sizeBytes) return verifyTable(file);
      throw new MalformedFile(`has ${file.length} bytes instead of ${sizeBytes}`);
    });
  }

  const logs = await logsOf(fs, directory, manifest);
  const batches: LoggedBatch[] = [];
  let tornLog: string | undefined;
  for (const name of logs) {
    const { records, endsBadly } = await parse(name, readLog);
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
  return { written, sequence: Math.max(written, manifest.sequence), batches, logPaths, tornLog };
}

/** The number of the first change (8 bytes), their count (4), then the changes. */
function batchOf(record: Buffer): LoggedBatch {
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
