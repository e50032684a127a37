/** Replaces a member's corrupt database with a copy of another member's, and keeps the old one. */

import type { Logger, Runtime, VirtualFileSystem } from 'kontiki';
import { basename, dirname, installCopy, recoverCopy } from 'kontiki/internal';
import { logEvent } from '../common/log-events.js';
import { backoffMs, sleep } from '../common/time.js';
import type { NodeRef } from '../model/blocks.js';
import { messageOf, problemOf, StoreError } from '../model/errors.js';
import { type CopyPage, receiveCopy } from './copy.js';
import type { DatabaseStorage } from './engine/types.js';
import type { LogStart } from './log-start.js';
import { corruption, type DatabaseError, RESTORE_ADVICE } from './records.js';

export interface RebuildDependencies {
  readonly directory: string;
  readonly storage: DatabaseStorage;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  isLeader(address: string): Promise<boolean>;
  startCopy(address: string): Promise<() => Promise<CopyPage>>;
}

export interface RebuildRequest {
  readonly cause: DatabaseError;
  /** The other members. */
  readonly sources: readonly NodeRef[];
  readonly logStart: LogStart;
  /** Awaited when the copy is durable, and nothing has been replaced yet. */
  beforeInstall(): Promise<void>;
}

/** A file in a database's folder that keeps it from being used, also after a restart. */
const MARK = 'CORRUPT';
/** More corrupt databases than this mean a disk that must be replaced. */
const MAX_KEPT = 3;
const GIVE_UP_MS = 60_000;
const MAX_PAUSE_MS = 10_000;
const MAX_MARK_LENGTH = 500;

export async function markCorrupt(
  fs: VirtualFileSystem,
  directory: string,
  cause: DatabaseError,
): Promise<void> {
  const file = await fs.open(`${directory}/${MARK}`, 'w');
  try {
    await file.writev([Buffer.from(`${cause.details['what']}\n`)], 0);
    await file.datasync();
  } finally {
    await file.close();
  }
  await fs.syncDirectory(directory);
}

export function isMarked(fs: VirtualFileSystem, directory: string): Promise<boolean> {
  return fs.exists(`${directory}/${MARK}`);
}

export async function refuseIfMarked(fs: VirtualFileSystem, directory: string): Promise<void> {
  if (!(await isMarked(fs, directory))) return;
  const text = Buffer.from(await fs.readFile(`${directory}/${MARK}`)).toString();
  const what = text.trim().slice(0, MAX_MARK_LENGTH) || 'it was marked';
  throw corruption(directory, `${what}, says its file ${MARK}`);
}

/** Unless it succeeds, the corrupt database stays where it is, unchanged. */
export async function rebuild(deps: RebuildDependencies, request: RebuildRequest): Promise<void> {
  const { directory, logger } = deps;
  const { fileSystem } = deps.storage;
  const { cause, sources } = request;
  if (sources.length === 0) {
    const next = `Check the disk. ${RESTORE_ADVICE}`;
    throw refusal(cause, `No other member can supply a copy. ${next}`);
  }
  const aside = await freeName(fileSystem, directory);
  if (aside === undefined) {
    const move = `move ${directory}.corrupt-* to another place`;
    const next = `Replace the disk, or ${move}, and start the node again`;
    throw refusal(cause, `It has been rebuilt ${MAX_KEPT} times already. ${next}`);
  }
  logger.log(
    'error',
    `${problemOf(cause)}. It is being rebuilt from the other members`,
    logEvent({ code: 'database-rebuilding', directory }),
  );
  const source = await fetchCopy(deps, request);
  await request.beforeInstall();
  const exists = await fileSystem.exists(directory);
  await installCopy(fileSystem, directory, aside);
  const kept = exists ? ` The corrupt one is kept as ${aside}.` : '';
  logger.log(
    'warn',
    `the database was rebuilt from ${source}.${kept} Check the disk`,
    logEvent({ code: 'database-rebuilt' }),
  );
}

/** The name under which a corrupt database is kept. Undefined if too many are kept already. */
export async function freeName(
  fs: VirtualFileSystem,
  directory: string,
): Promise<string | undefined> {
  const taken = new Set((await fs.list(dirname(directory))).map(({ name }) => name));
  return namesOfCorrupt(directory).find((path) => !taken.has(basename(path)));
}

export const namesOfCorrupt = (directory: string): string[] =>
  Array.from({ length: MAX_KEPT }, (_, index) => `${directory}.corrupt-${index + 1}`);

/**
 * Any member's state is committed, so a copy needs no leader, as long as it reaches this member's
 * log: the member then still has every entry that it ever acknowledged. An emptied log does not say
 * how far that is, and only the leader is sure to have all of it.
 */
async function fetchCopy(deps: RebuildDependencies, request: RebuildRequest): Promise<string> {
  const { storage, directory, runtime, signal } = deps;
  const addresses = request.sources.map(({ address }) => address);
  const failures = new Map<string, string>();
  const untilMs = runtime.clock.nowMs() + GIVE_UP_MS;
  for (let attempt = 0; runtime.clock.nowMs() < untilMs; attempt++) {
    const leads = await Promise.all(addresses.map((address) => deps.isLeader(address)));
    const leaders = addresses.filter((_, position) => leads[position]);
    for (const address of request.logStart.isEmptied
      ? leaders
      : new Set([...leaders, ...addresses])) {
      try {
        const nextPage = await deps.startCopy(address);
        const applied = (await receiveCopy(storage, directory, nextPage))?.index ?? -1;
        if (applied >= Math.max(0, request.logStart.index - 1)) return address;
        failures.set(address, `its state ends at entry ${applied}, before the log of this member`);
      } catch (error) {
        failures.set(address, messageOf(error));
      }
      await recoverCopy(storage.fileSystem, directory);
      signal.throwIfAborted();
    }
    await sleep(runtime, backoffMs(attempt + 4, MAX_PAUSE_MS), signal);
  }
  const reasons =
    [...failures].map(([address, why]) => `${address}: ${why}`).join('; ') || 'there is no leader';
  const next = 'Start the other members, then start this node again';
  throw refusal(request.cause, `No other member has supplied a copy (${reasons}). ${next}`);
}

function refusal(cause: DatabaseError, rest: string): StoreError {
  return new StoreError('Corrupt', `${problemOf(cause)}. ${rest}`, { cause });
}
