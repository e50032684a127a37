/**
 * `current/member-reports` holds what a member last knew of the others' code and state: a CRC-32C
 * (u32, big-endian), then a MemberReportProto. Members tell each other all of it again, so a server
 * starts without the file, and releases that do not know it can ignore it.
 */
import type { Logger } from '../../common/logger.js';
import { decodeMemberReport, encodeMemberReport } from '../../proto/convert/member-report.js';
import type { MemberReport } from '../../protocol/member-report.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { replaceFile } from '../atomic-file.js';
import { crc32c } from '../crc32c.js';
import { join } from '../paths.js';

const NAME = 'member-reports';
const CRC_BYTES = 4;

export async function readMemberReports(
  fs: VirtualFileSystem,
  directory: string,
  logger: Logger,
): Promise<MemberReport | undefined> {
  const path = join(directory, NAME);
  if (!(await fs.exists(path))) return undefined;
  const bytes = Buffer.from(await fs.readFile(path));
  const body = bytes.subarray(CRC_BYTES);
  if (bytes.length >= CRC_BYTES && bytes.readUInt32BE() === crc32c(body))
    return decodeMemberReport(body);
  logger.log('warn', `${path} is corrupt: it is written again from the reports of the members`);
  return undefined;
}

export function writeMemberReports(
  fs: VirtualFileSystem,
  directory: string,
  report: MemberReport,
  logger: Logger,
): Promise<void> {
  const bytes = Buffer.concat([Buffer.alloc(CRC_BYTES), encodeMemberReport(report)]);
  bytes.writeUInt32BE(crc32c(bytes.subarray(CRC_BYTES)));
  return replaceFile(fs, directory, NAME, bytes, logger);
}
