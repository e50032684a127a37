/** Looks for a MinIO that still runs on the drives. Only Linux shows that, in one container. */
import { readdir, readFile, readlink, realpath, stat } from 'node:fs/promises';
import { basename, join, resolve } from 'kontiki/internal';
import { inTime } from './deadline.js';

/** The drives of the import have replied, so a path that takes longer is on none of them. */
const STAT_TIMEOUT_MS = 10_000;

/** Undefined if there is nothing: most words of a command line are no paths. */
const identityOf = (path: string): Promise<string | undefined> =>
  stat(path, { bigint: true }).then(
    ({ dev, ino }) => `${dev}:${ino}`,
    () => undefined,
  );

function identityInTime(path: string): Promise<string | undefined> {
  return new Promise((done) => {
    const timer = setTimeout(() => done(undefined), STAT_TIMEOUT_MS);
    void identityOf(path)
      .then(done)
      .then(() => clearTimeout(timer));
  });
}

/** Empty if the process has ended, or is hidden. */
const processFile = (id: string, name: string): Promise<string> =>
  readFile(`/proc/${id}/${name}`, 'utf8').catch(() => '');

/** The device of the mount that has a path, without asking it. Undefined for the root mount. */
export function deviceOf(path: string, mountInfo: string): string | undefined {
  let found: { point: string; device?: string | undefined } = { point: '/' };
  for (const line of mountInfo.split('\n')) {
    const [, , device, , escaped = '/'] = line.split(' ');
    const point = escaped.replace(/\\(\d{3})/g, (_, n) => String.fromCharCode(Number(`0o${n}`)));
    const isAbove = join(path, '/').startsWith(`${point}/`);
    if (isAbove && point.length >= found.point.length) found = { point, device };
  }
  return found.device;
}

/** The id of its process. One that is hidden is noticed when it changes a bucket. */
export async function findRunningMinio(drives: readonly string[]): Promise<number | undefined> {
  const ownMounts = await processFile('self', 'mountinfo');
  if (ownMounts === '') return undefined;
  const wanted = await Promise.all(drives.map((one) => inTime(one, () => identityOf(one))));
  const real = await Promise.all(
    drives.filter((_, at) => wanted[at]).map((one) => inTime(one, () => realpath(one))),
  );
  const rootDevice = /^\S+ \S+ (\S+) \S+ \/ /m.exec(ownMounts)?.[1];
  const devices = [undefined, ...real.map((path) => deviceOf(path, ownMounts) ?? rootDevice)];
  for (const id of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
    const [program = '', ...words] = (await processFile(id, 'cmdline')).split('\0');
    if (basename(program) !== 'minio' || !words.includes('server')) continue;
    const mounts = await processFile(id, 'mountinfo');
    // The paths of a hidden process cannot be looked at either.
    const folder = await readlink(`/proc/${id}/cwd`).catch(() => '/');
    // The first and the last drive of each range are enough, since one of them may be missing.
    const paths = words
      .flatMap((word) => ['$1', '$2'].map((end) => word.replace(/\{(\d+)\.\.\.(\d+)\}/g, end)))
      .filter((path) => path !== '')
      .map((path) => resolve(folder, path))
      // The drive of another MinIO may hang, and would keep this process from ending.
      .filter((path) => devices.includes(deviceOf(path, mounts)));
    const found = await Promise.all(paths.map((path) => identityInTime(`/proc/${id}/root${path}`)));
    if (found.some((one) => one !== undefined && wanted.includes(one))) return Number(id);
  }
  return undefined;
}
