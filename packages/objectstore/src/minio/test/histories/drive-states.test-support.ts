/** Describes the drives for the report of a failure, before MinIO runs again and heals them. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { loadHashes } from '../../drives/hashes.js';
import { parseXlMeta } from '../../drives/xl-meta.js';
import { BUCKETS } from './object-steps.test-support.js';

/** One line for each state of a version, which begins with its path and ends with its drives. */
export async function driveStates(drives: readonly string[]): Promise<string[]> {
  const hashes = await loadHashes();
  const holders = new Map<string, string>();
  for (const drive of drives) {
    for (const path of readdirSync(drive, { recursive: true, encoding: 'utf8' })) {
      if (!path.endsWith('/xl.meta') || !BUCKETS.some((one) => path.startsWith(one))) continue;
      for (const version of parseXlMeta(readFileSync(join(drive, path)), hashes)) {
        const { modifiedNs, versionId, size, erasure, metadata } = version;
        const content = erasure ? `${size} bytes, ${erasure.k}+${erasure.m}` : 'marker';
        const entries = [...metadata]
          .sort()
          .map(([name, value]) => `${name}=${value.slice(0, 36)}`);
        const name = `${dirname(path)} ${modifiedNs} ${versionId}`;
        const state = `${name} ${content} ${JSON.stringify(entries)}`;
        holders.set(state, `${holders.get(state) ?? 'on'} ${basename(drive)}`);
      }
    }
  }
  return [...holders].map((entry) => entry.join(' ')).sort();
}
