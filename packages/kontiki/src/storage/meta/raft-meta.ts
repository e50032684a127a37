import { messageOf } from '../../common/errors.js';
import { formatPropertiesEntry, parseProperties } from '../../common/properties.js';
import { NumberOutOfRangeException } from '../../protocol/exceptions.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { StorageCorruptedError, UnsupportedFormatError } from '../errors.js';
import { toUnavailableError } from '../name-error.js';
import { join } from '../paths.js';
import type { RaftMetadata } from '../types.js';

export const META_FILE = 'raft-meta';

/** The version of a directory that Ratis can open. */
export const RATIS_FORMAT = 1;
/** The version of a directory whose state is a database. */
export const DATABASE_FORMAT = 2;

/**
 * The term is all that Ratis and every earlier release are sure to parse. So a later version stands
 * in its value, which they refuse and quote in their error.
 */
const VERSIONED_TERM = /^(\d+) \(format (\d+), [^)]*\)$/;

export interface MetaFile {
  readonly metadata: RaftMetadata;
  readonly format: number;
}

const INT64_MAX = 0x7fff_ffff_ffff_ffffn;

const DAYS = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];
const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');

/** As in `Mon Nov 30 20:42:27 UTC 2026`. */
function dateText(wallTimeMs: number): string {
  const date = new Date(wallTimeMs);
  const time = date.toISOString().slice(11, 19);
  const day = String(date.getUTCDate()).padStart(2, '0');
  const names = `${DAYS[date.getUTCDay()]} ${MONTHS[date.getUTCMonth()]}`;
  return `${names} ${day} ${time} UTC ${date.getUTCFullYear()}`;
}

/** Content of raft-meta (spec: storage 2). */
export function encodeMetadata(
  { term, votedFor = '' }: RaftMetadata,
  wallTimeMs: number,
  format = RATIS_FORMAT,
): Uint8Array {
  const version = format === RATIS_FORMAT ? '' : ` (format ${format}, needs a newer Kontiki)`;
  const text =
    `#\n#${dateText(wallTimeMs)}\n` +
    `${formatPropertiesEntry('votedFor', votedFor)}\nterm=${term}${version}\n`;
  return new TextEncoder().encode(text);
}

function parseTerm(path: string, text: string): number {
  if (!/^[+-]?\d+$/.test(text)) {
    throw new StorageCorruptedError(path, undefined, `the term "${text}" is not a number`);
  }
  const term = BigInt(text.replace(/^\+/, ''));
  if (term < 0n) throw new StorageCorruptedError(path, undefined, `the term ${text} is negative`);
  if (term > INT64_MAX) {
    throw new StorageCorruptedError(path, undefined, `the term ${text} has more than 64 bits`);
  }
  if (term > BigInt(Number.MAX_SAFE_INTEGER)) {
    throw new NumberOutOfRangeException(`${path}: the term ${text} is beyond 2^53`);
  }
  return Number(term);
}

/**
 * Throws StorageCorruptedError on a missing key or bad number; NumberOutOfRangeException on a term
 * beyond 2^53; UnsupportedFormatError on an unknown version.
 */
export function decodeMetadata(path: string, content: Uint8Array): RaftMetadata {
  return decodeMetaFile(path, content).metadata;
}

function decodeMetaFile(path: string, content: Uint8Array): MetaFile {
  let properties: Map<string, string>;
  try {
    properties = parseProperties(new TextDecoder('utf-8', { fatal: true }).decode(content));
  } catch (error) {
    throw new StorageCorruptedError(path, undefined, messageOf(error), error);
  }
  const term = properties.get('term');
  const votedFor = properties.get('votedFor');
  if (term === undefined || votedFor === undefined) {
    const missing = term === undefined ? 'term' : 'votedFor';
    throw new StorageCorruptedError(path, undefined, `the key ${missing} is missing`);
  }
  const [, number = term, version = RATIS_FORMAT] = VERSIONED_TERM.exec(term) ?? [];
  const format = Number(version);
  if (format > DATABASE_FORMAT) throw new UnsupportedFormatError(path, format, DATABASE_FORMAT);
  // An empty vote means no vote; Ratis treats it as a vote after a restart (spec: H-16).
  return { metadata: { term: parseTerm(path, number), votedFor: votedFor || undefined }, format };
}

export async function readMetaFile(fs: VirtualFileSystem, directory: string): Promise<MetaFile> {
  const path = join(directory, META_FILE);
  let content: Uint8Array;
  try {
    content = await fs.readFile(path);
  } catch (error) {
    throw toUnavailableError(error, `${path} cannot be read`);
  }
  return decodeMetaFile(path, content);
}
