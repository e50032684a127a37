/**
 * Verifies every file of a closed LevelDB database, and changes none. LevelDB itself must not see a
 * corrupt one: when it opens, it skips what it cannot read and deletes what it then finds unused.
 */
import type { VirtualFileSystem } from 'kontiki';
import { corruption } from '../../records.js';
import type { Batch } from '../types.js';
import { ByteReader, MalformedFile } from './bytes.js';
import { readLog } from './log-file.js';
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

interface Manifest {
  readonly logNumber: number;
  readonly sequence: number;
  /** The size of each table, by its number. */
  readonly tables: ReadonlyMap<number, number>;
}

const fileName = (number: number, kind: string): string =>
  `${`${number}`.padStart(6, '0')}.${kind}`;

export async function inspect(fs: VirtualFileSystem, directory: string): Promise<Inspection> {
  const names = new Set((await fs.list(directory)).map(({ name }) => name));
  const parse = async <Content>(name: string, use: (file: Buffer) => Content): Promise<Content> => {
    try {
      if (!names.has(name)) throw new MalformedFile('is missing');
      const bytes = await fs.readFile(`${directory}/${name}`);
      return use(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
    } catch (error) {
      if (!(error instanceof MalformedFile)) throw error;
      throw corruption(directory, `its file ${name} ${error.message}`);
    }
  };

  const manifest = await parse(await parse('CURRENT', manifestNameOf), readManifest);
  for (const [number, sizeBytes] of manifest.tables) {
    await parse(fileName(number, 'ldb'), (file) => {
      if (file.length === sizeBytes) return verifyTable(file);
      throw new MalformedFile(`has ${file.length} bytes instead of ${sizeBytes}`);
    });
  }

  const laterLogs = [...names]
    .map((name) => Number(/^(\d+)\.log$/.exec(name)?.[1]))
    .filter((number) => number > manifest.logNumber)
    .sort((a, b) => a - b);
  const logs = [manifest.logNumber, ...laterLogs].map((number) => fileName(number, 'log'));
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

function manifestNameOf(current: Buffer): string {
  const name = /^(MANIFEST-\d+)\n$/.exec(current.toString('latin1'))?.[1];
  if (name === undefined) throw new MalformedFile('names no manifest');
  return name;
}

const FIELD = {
  comparator: 1,
  logNumber: 2,
  nextFileNumber: 3,
  sequence: 4,
  compactionPointer: 5,
  removedTable: 6,
  addedTable: 7,
  previousLogNumber: 9,
} as const;

/** A manifest that lost its end names a log or a table that has been deleted since. */
function readManifest(file: Buffer): Manifest {
  const { records, endsBadly } = readLog(file);
  if (endsBadly) throw new MalformedFile('fails a checksum');
  const numbers = new Map<number, number>();
  const tables = new Map<number, number>();
  for (const record of records) {
    // An edit lists its removals first, so a table that moves to another level stays.
    for (const edit = new ByteReader(record); !edit.isAtEnd; ) readField(edit, numbers, tables);
  }
  const logNumber = numbers.get(FIELD.logNumber);
  const sequence = numbers.get(FIELD.sequence);
  if (logNumber === undefined || sequence === undefined) throw new MalformedFile('is truncated');
  return { logNumber, sequence, tables };
}

function readField(
  edit: ByteReader,
  numbers: Map<number, number>,
  tables: Map<number, number>,
): void {
  const field = edit.varint();
  switch (field) {
    case FIELD.comparator:
      edit.bytes();
      return;
    case FIELD.logNumber:
    case FIELD.nextFileNumber:
    case FIELD.sequence:
    case FIELD.previousLogNumber:
      numbers.set(field, edit.varint());
      return;
    case FIELD.compactionPointer: // a level and a key
      edit.varint();
      edit.bytes();
      return;
    case FIELD.removedTable: // a level and a number
      edit.varint();
      tables.delete(edit.varint());
      return;
    case FIELD.addedTable: // a level, a number, a size, and the first and the last key
      edit.varint();
      tables.set(edit.varint(), edit.varint());
      edit.bytes();
      edit.bytes();
      return;
    default:
      throw new MalformedFile(`has the unknown field ${field}`);
  }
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
