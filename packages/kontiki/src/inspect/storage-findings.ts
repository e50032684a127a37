import { messageOf } from '../common/errors.js';
import { nodeFileSystem } from '../runtime/index.js';
import { scanSegments } from '../storage/log/scan-log.js';
import type { Finding } from './finding.js';

/**
 * Checks the log of a member that does not start, without modifying it. `directory` is the group
 * directory, `<storage directory>/<group id>`.
 */
export async function storageFindings(directory: string): Promise<Finding[]> {
  const base = { severity: 'error', cause: 'damagedLog', member: null } as const;
  try {
    const { corruption } = await scanSegments(nodeFileSystem(), directory);
    if (corruption === undefined) return [];
    const next =
      'remove the member from the group, move the directory away, start it with --join, and add ' +
      'it again: the leader resends everything. Do not just restart it empty: it would forget ' +
      'its votes. ' +
      'If no other member has the entries, make a copy before you try anything';
    return [{ ...base, what: `the log is corrupt: ${corruption.message}`, next }];
  } catch (error) {
    const what = `the log in ${directory} can't be read: ${messageOf(error)}`;
    return [{ ...base, cause: 'error', what, next: 'check the path and its permissions' }];
  }
}
