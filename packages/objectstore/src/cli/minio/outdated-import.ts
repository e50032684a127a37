/**
 * Decides about a store on whose drives MinIO has run since the import (spec: O-100h).
 *
 * Both answers to the refusal carry a code. A variable stays in a Compose file, and must neither
 * set aside the next store nor excuse MinIO's next changes.
 */
import { hash } from 'node:crypto';
import { badArgument } from 'kontiki/cli';
import { join } from 'kontiki/internal';
import { findRunningMinio } from '../../minio/drives/running.js';
import { takeInventory } from '../../minio/inventory.js';
import { changesSince, type Differences } from '../../minio/state-digest.js';
import { isStoreError, messageOf } from '../../model/errors.js';
import { STORE_FOLDER } from '../../model/minio-volume.js';
import { counted } from '../../model/text.js';
import type { NodeOptions } from '../../node/config/options.js';
import type { FolderLook } from '../../node/startup/folder-looks.js';
import { ProgressLine } from '../output.js';
import { type Finished, minioTimesOf, writeFinished } from './finished-file.js';
import { holdS3Port } from './first-start.js';
import { readingOptions } from './reading-options.js';
import { isPartlyAside } from './set-aside.js';

const MAX_NAMED = 5;

interface UsedVolume {
  readonly looks: readonly FolderLook[];
  /** Those of MinIO. */
  readonly drives: readonly string[];
  readonly finished: Finished;
  readonly mode: string;
}

const codeFor = (...facts: unknown[]): string => hash('sha256', JSON.stringify(facts)).slice(0, 8);

/**
 * Resolves to the name under which the store is to be set aside, or to undefined if it may serve.
 * Rejects if that is for the operator to say.
 */
export async function judgeImport(
  volume: UsedVolume,
  options: NodeOptions,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { looks, drives, finished, mode } = volume;
  const minioTimesMs = minioTimesOf(looks);
  const code = codeFor(finished.source, finished.finished);
  const aside = `${STORE_FOLDER}-trial-${code}`;
  const keep = `keep-${codeFor(code, minioTimesMs)}`;
  if (mode === `afresh-${code}`) return aside;
  const afresh = `set KONTIKI_IMPORT_MINIO=afresh-${code}`;
  if (await isPartlyAside(looks, aside)) {
    throw badArgument(`the store is set aside on some of MinIO's drives. To go on, ${afresh}`);
  }
  if (mode === keep) {
    const next = 'Run `import-minio --verify` before its files go, even if that has passed before';
    options.logger?.log('warn', `the store lacks MinIO's later changes. ${next}`);
  }
  const problem = mode === keep ? undefined : await findChanges(volume, options, signal);
  if (problem !== undefined) {
    throw badArgument(
      `${problem}. To import afresh, ${afresh}: this store, with all that was written to it, ` +
        `then moves to ${aside} on each drive. To serve it without MinIO's changes, ` +
        `set KONTIKI_IMPORT_MINIO=${keep}`,
    );
  }
  // A MinIO that still runs may delete without leaving a new time.
  if ((await findRunningMinio(drives)) !== undefined) return undefined;
  for (const { path } of looks.filter(({ importedMs }) => importedMs !== undefined)) {
    await writeFinished(join(path, STORE_FOLDER), { ...finished, minioTimesMs }).catch((error) => {
      // The node may do without this drive, and at worst the next start compares again.
      options.logger?.log('warn', `MinIO's run is not recorded on ${path}: ${messageOf(error)}`);
    });
  }
  return undefined;
}

async function findChanges(
  { drives, finished: { state } }: UsedVolume,
  options: NodeOptions,
  signal: AbortSignal,
): Promise<string | undefined> {
  const hasRun = 'MinIO has run on these drives since the import';
  if (state === undefined) return `${hasRun}, and nothing records what it had then`;
  options.logger?.log('warn', `${hasRun}, so all its metadata is read to look for changes`);
  await using _port = await holdS3Port(options);
  const progress = new ProgressLine();
  let keys = 0;
  const onKey = () => progress.show(`reading MinIO's metadata: ${counted(++keys, 'key')}`);
  try {
    // The import has printed the remarks.
    const reading = { ...readingOptions(() => undefined, signal), onKey };
    return describe(await changesSince(state, await takeInventory(drives, reading)));
  } catch (error) {
    if (!isStoreError(error)) throw error;
    return `${hasRun}, and they cannot be compared with it (${error.message})`;
  } finally {
    progress.end();
  }
}

function named(names: readonly string[]): string {
  const more = names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : '';
  return names.slice(0, MAX_NAMED).join(', ') + more;
}

function describe({ changes, unknown, freed }: Differences): string | undefined {
  if (changes.length + unknown.length === 0) return undefined;
  const sentences = [
    changes.length > 0 && `MinIO has changed ${named(changes)} since the import`,
    unknown.length > 0 &&
      `MinIO has run, and only \`import-minio --verify\` can tell if it changed ${named(unknown)}`,
    freed.length > 0 &&
      `Its files of ${named(freed)} are gone, so this store may have their only copy, ` +
        'and a fresh import would lack them',
  ];
  return sentences.filter(Boolean).join('. ');
}
