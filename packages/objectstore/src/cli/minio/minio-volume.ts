/**
 * A node on a volume that MinIO has filled. It lives in the folder `.kontiki` of each drive, and
 * serves only once a file there says that the import is finished (spec: O-100d).
 */

import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import type { Logger } from 'kontiki';
import { badArgument } from 'kontiki/cli';
import { join, resolve } from 'kontiki/internal';
import { MINIO_FOLDER, STORE_FOLDER } from '../../model/minio-volume.js';
import type { NodeOptions } from '../../node/config/options.js';
import type { Founding } from '../../node/startup/bootstrap.js';
import { type FolderLook, lookAtFolder } from '../../node/startup/folder-looks.js';
import { listVariable } from '../node/minio-environment.js';
import { type Finished, hasMinioRun, readFinished } from './finished-file.js';

/** The last two answer the refusal of an outdated import, and otherwise mean `on`. */
export type ImportMode = 'off' | 'on' | 'partial' | `afresh-${string}` | `keep-${string}`;

export function importModeOf(text = ''): ImportMode {
  const value = text.trim().toLowerCase();
  if (/^(on|true|yes|1)$/.test(value)) return 'on';
  if (/^(off|false|no|0|)$/.test(value)) return 'off';
  if (value === 'partial') return value;
  if (/^(afresh|keep)-[0-9a-f]{8}$/.test(value)) return value as ImportMode;
  const shown = JSON.stringify(text.slice(0, 40));
  throw badArgument(`KONTIKI_IMPORT_MINIO must be on, partial or off, and not ${shown}`);
}

const isMinios = ({ path, minioDrive }: FolderLook): boolean => minioDrive === resolve(path);

/**
 * Imports MinIO's data if the node's folders have some and that is asked for. Resolves to the
 * options with the folders that the node is to use.
 */
export async function settleOnMinioVolume<Options extends NodeOptions>(
  given: Options,
  signal: AbortSignal,
  founding?: Founding,
): Promise<Options> {
  const mode = importModeOf(process.env['KONTIKI_IMPORT_MINIO']);
  const paths = [given.directory ?? [], given.disks ?? []].flat();
  const looks = await Promise.all(paths.map(lookAtFolder));
  // Earlier releases could start a node in MinIO's own folder. It stays there.
  const free = looks.filter(({ isNodes }) => !isNodes);
  const taken = free.find((one) => isMinios(one) || one.hasStoreFolder);
  if (taken === undefined) {
    const isNew = free.length === looks.length;
    if (mode !== 'off' && isNew) await explainNoImport(free, given.logger);
    return given;
  }
  // A drive that was replaced is empty, and must stay so for MinIO.
  const placeOf = (path: string): string =>
    free.some((one) => one.path === path) ? join(path, STORE_FOLDER) : path;
  const options = {
    ...given,
    directory: given.directory && placeOf(given.directory),
    disks: given.disks?.map(placeOf),
  };
  const drives = free.some(isMinios) ? free.filter(isMinios) : free;
  const sources = drives.map(({ path }) => path);
  let aside: string | undefined;
  if (free.some(({ importedMs }) => importedMs !== undefined)) {
    const finished = await readFinished(free, given.logger);
    if (finished.refusesRoot) (await import('./access-checks.js')).checkRootStaysOff(options);
    warnOfLaterChoice(finished, given.logger);
    if (!hasMinioRun(free, finished)) return options;
    const { judgeImport } = await import('./outdated-import.js');
    aside = await judgeImport({ looks: free, drives: sources, finished, mode }, options, signal);
    if (aside === undefined) return options;
  }
  const isOfOtherStore =
    free.length < looks.length || !!given.peers?.length || !!given.join?.length;
  if (mode === 'off' || isOfOtherStore) throw refusal(taken, isOfOtherStore);
  const { checkFirstStart, importAtStart } = await import('./first-start.js');
  for (const look of free.filter((one) => !drives.includes(one) && !one.hasStoreFolder)) {
    given.logger?.log('warn', whyNotRead(look));
  }
  await checkFirstStart(sources, options, signal);
  if (aside !== undefined) {
    await (await import('./set-aside.js')).setStoreAside(free, aside);
    given.logger?.log('warn', `the former store is now in ${aside} on each drive`);
  }
  const how = { isPartial: mode === 'partial', founding };
  await importAtStart(sources, options, how, signal).catch((error) => {
    const text = 'the import is not finished, and goes on at the next start';
    if (signal.aborted) given.logger?.log('warn', text);
    throw error;
  });
  return options;
}

function warnOfLaterChoice({ state }: Finished, logger?: Logger): void {
  const name = 'KONTIKI_IMPORT_MINIO_BUCKETS';
  const later = listVariable(name)?.filter((bucket) => state?.deferred?.includes(bucket)) ?? [];
  if (later.length === 0) return;
  const next = `\`import-minio --buckets ${later.join()}\` imports into the running store`;
  logger?.log('warn', `${name} counts only at the first start. ${next}`);
}

function whyNotRead({ path, realPath }: FolderLook): string {
  if (realPath === undefined) return `${path} does not answer, so the import goes without it`;
  const what = `${path} has none of MinIO's data, and is used as a new drive`;
  return `${what}. If its drive is not mounted, stop now and mount it`;
}

/** A new volume is no mistake, since a Compose file keeps the variable. A wrong path is one. */
async function explainNoImport(looks: readonly FolderLook[], logger?: Logger): Promise<void> {
  // A folder that hangs has not said what it has, and the node refuses one inside MinIO's drive.
  const known = looks.filter((one) => one.hasStoreFolder === false && !one.minioDrive);
  for (const { path } of known) {
    // The node creates a missing folder, and reports one that it cannot read.
    const names = await readdir(path).catch(() => []);
    const drive = names.sort().find((name) => existsSync(join(path, name, MINIO_FOLDER)));
    if (drive === undefined) continue;
    const what = `${path} is no drive of MinIO's, but ${JSON.stringify(join(path, drive))} is one`;
    throw badArgument(`${what}. Name the directories that \`minio server\` was given`);
  }
  if (known[0] === undefined) return;
  const what = `nothing is imported, because ${known[0].path} has no ${MINIO_FOLDER}`;
  logger?.log('warn', `${what}. The store starts empty: if MinIO had data, check path and volume`);
}

function refusal({ path, hasStoreFolder }: FolderLook, isOfOtherStore: boolean): Error {
  const command = 'give the node empty folders, and run `kontiki-objectstore import-minio`';
  const what = `${path} holds the data of MinIO`;
  if (isOfOtherStore) return badArgument(`${what}: ${command}`);
  const state = hasStoreFolder ? ', and an import of it that is not finished' : '';
  const next = "Set KONTIKI_IMPORT_MINIO=on to import it, which leaves MinIO's files as they are";
  return badArgument(`${what}${state}. ${next}. Or ${command}`);
}
