/** Looks for a MinIO that still runs on the drives. Only Linux shows that, in one container. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, isAbsolute } from 'node:path';

function identityOf(path: string): string | undefined {
  try {
    const { dev, ino } = statSync(path, { bigint: true });
    return `${dev}:${ino}`;
  } catch {
    // Most words of a command line are no paths.
    return undefined;
  }
}

/** The id of its process. One that is hidden is noticed when it changes a bucket. */
export function findRunningMinio(drives: readonly string[]): number | undefined {
  if (identityOf('/proc/self') === undefined) return undefined;
  const wanted = new Set(drives.flatMap((path) => identityOf(path) ?? []));
  for (const id of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
    const [program = '', ...words] = commandLineOf(id);
    if (basename(program) !== 'minio' || !words.includes('server')) continue;
    // The first and the last drive of each range are enough, since one of them may be missing.
    const paths = words
      .flatMap((word) => ['$1', '$2'].map((end) => word.replace(/\{(\d+)\.\.\.(\d+)\}/g, end)))
      .filter((path) => path !== '')
      .map((path) => `/proc/${id}/${isAbsolute(path) ? 'root' : 'cwd'}/${path}`);
    if (paths.some((path) => wanted.has(identityOf(path) ?? ''))) return Number(id);
  }
  return undefined;
}

function commandLineOf(id: string): string[] {
  try {
    return readFileSync(`/proc/${id}/cmdline`, 'utf8').split('\0');
  } catch {
    // The process has ended, or is hidden.
    return [];
  }
}
