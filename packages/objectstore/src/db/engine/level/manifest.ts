/** Reads the manifest of a LevelDB database, which names its tables and its first log. */
import type { VirtualFileSystem } from 'kontiki';
import type { StoredTable } from '../types.js';
import { ByteReader, MalformedFile } from './bytes.js';
import { fileName, numbersIn, parseFile } from './files.js';
import { readLog } from './log-file.js';

export interface ListedTable extends StoredTable {
  readonly level: number;
  readonly lastKey: string;
}

export interface Manifest {
  readonly name: string;
  readonly file: Buffer;
  readonly logNumber: number;
  readonly sequence: number;
  readonly tables: ListedTable[];
}

/** The database may be open: LevelDB only appends to its manifest. */
export async function readManifest(fs: VirtualFileSystem, directory: string): Promise<Manifest> {
  const name = await parseFile(fs, directory, 'CURRENT', manifestNameOf);
  return await parseFile(fs, directory, name, (file) => parseManifest(name, file));
}

/** The names of the logs whose batches are in none of its tables, in order. */
export async function logsOf(
  fs: VirtualFileSystem,
  directory: string,
  { logNumber }: Manifest,
): Promise<string[]> {
  const later = (await numbersIn(fs, directory, 'log')).filter((number) => number > logNumber);
  return [logNumber, ...later].map((number) => fileName(number, 'log'));
}

export function manifestNameOf(current: Buffer): string {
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
export function parseManifest(name: string, file: Buffer): Manifest {
  const { records, endsBadly } = readLog(file);
  if (endsBadly) throw new MalformedFile('fails a checksum');
  const numbers = new Map<number, number>();
  const tables = new Map<number, ListedTable>();
  for (const record of records) {
    // An edit lists its removals first, so a table that moves to another level stays.
    for (const edit = new ByteReader(record); !edit.isAtEnd; ) readField(edit, numbers, tables);
  }
  const logNumber = numbers.get(FIELD.logNumber);
  const sequence = numbers.get(FIELD.sequence);
  if (logNumber === undefined || sequence === undefined) throw new MalformedFile('is truncated');
  return { name, file, logNumber, sequence, tables: [...tables.values()] };
}

function readField(
  edit: ByteReader,
  numbers: Map<number, number>,
  tables: Map<number, ListedTable>,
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
    case FIELD.addedTable: {
      // A level, a number, a size, and the first and the last key, each with a sequence number.
      const [level, number, sizeBytes] = [edit.varint(), edit.varint(), edit.varint()];
      const firstKey = edit.bytes().subarray(0, -8).toString();
      const lastKey = edit.bytes().subarray(0, -8).toString();
      tables.set(number, { name: fileName(number, 'ldb'), sizeBytes, level, firstKey, lastKey });
      return;
    }
    default:
      throw new MalformedFile(`has the unknown field ${field}`);
  }
}
