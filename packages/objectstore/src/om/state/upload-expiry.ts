/** When an unfinished multipart upload is aborted (spec: O-145). */
import { loopSize } from '../../common/loop-size.js';
import { numberKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import { uploadExpirationOf } from '../../model/lifecycle.js';
import { type Bucket, PARTS, type UploadRow } from './tables.js';

/** A member of an earlier release would keep the upload. */
export const ABANDONED_UPLOADS_LEVEL = 4;
const PARTS_PER_PAGE = loopSize(256, 2);

export interface UploadClock {
  readonly timeMs: number;
  readonly dayMs: number;
  /** Absent if only lifecycle rules end uploads. */
  readonly abandonedMs?: number | undefined;
}

export interface UploadVerdict {
  readonly isDue: boolean;
  /** How many rows the verdict needs. */
  readonly rows: number;
}

/** A lifecycle rule that matches decides alone, because S3 has told the client its date. */
export async function judgeUpload(
  reader: Reader,
  { lifecycle }: Bucket,
  { id, info }: UploadRow,
  { timeMs, dayMs, abandonedMs = Number.POSITIVE_INFINITY }: UploadClock,
): Promise<UploadVerdict> {
  let rows = 1;
  const byRule = uploadExpirationOf(lifecycle, info, dayMs);
  if (byRule !== undefined) return { isDue: byRule.dueMs <= timeMs, rows };
  const isRecent = (atMs: number): boolean => timeMs - atMs < abandonedMs;
  if (isRecent(info.createdMs)) return { isDue: false, rows };
  const cursor = reader.scan(PARTS, { prefix: numberKey(id) });
  for (;;) {
    const parts = await cursor.take(PARTS_PER_PAGE);
    rows += parts.length;
    if (parts.some(([, part]) => isRecent(part.info.modifiedMs))) return { isDue: false, rows };
    if (parts.length < PARTS_PER_PAGE) return { isDue: true, rows };
  }
}
