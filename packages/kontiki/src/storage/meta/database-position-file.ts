/**
 * `current/database-position` holds the last position at which this member is known to have had its
 * database: a CRC-32C (u32), then the term and the index (i64), all big-endian. A start needs it to
 * tell a leader's copy, which replaces the log, from files that somebody has put in its place.
 */
import type { Logger } from '../../common/logger.js';
import type { TermIndex } from '../../protocol/term-index.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { replaceFile } from '../atomic-file.js';
import { crc32c } from '../crc32c.js';
import { join } from '../paths.js';

const NAME = 'database-position';
const [TERM_AT, INDEX_AT, FILE_BYTES] = [4, 12, 20];

export async function readDatabasePosition(
  fs: VirtualFileSystem,
  directory: string,
  logger: Logger,
): Promise<TermIndex | undefined> {
  const path = join(directory, NAME);
  if (!(await fs.exists(path))) return undefined;
  const bytes = Buffer.from(await fs.readFile(path));
  if (bytes.length === FILE_BYTES && bytes.readUInt32BE() === crc32c(bytes.subarray(TERM_AT))) {
    const numberAt = (offset: number): number => Number(bytes.readBigInt64BE(offset));
    return { term: numberAt(TERM_AT), index: numberAt(INDEX_AT) };
  }
  logger.log('warn', `${path} is corrupt: the database is not compared with the log at this start`);
  return undefined;
}

export function writeDatabasePosition(
  fs: VirtualFileSystem,
  directory: string,
  { term, index }: TermIndex,
  logger: Logger,
): Promise<void> {
  const bytes = Buffer.alloc(FILE_BYTES);
  bytes.writeBigInt64BE(BigInt(term), TERM_AT);
  bytes.writeBigInt64BE(BigInt(index), INDEX_AT);
  bytes.writeUInt32BE(crc32c(bytes.subarray(TERM_AT)));
  return replaceFile(fs, directory, NAME, bytes, logger);
}
