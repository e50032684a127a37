import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { messageOf, toError } from '../../common/errors.js';
import { NULL_LOGGER } from '../../common/logger.js';
import { nodeFileSystem } from '../../runtime/index.js';
import { takeSnapshotOf } from '../../statemachine/take-snapshot.js';
import type { SnapshotInfo, StateMachineDurableApi } from '../../statemachine/types.js';
import { IncomingSnapshot, incomingDirectory, swapSnapshot } from '../../storage/index.js';
import { join, relative } from '../../storage/paths.js';
import type { Environment } from './environment.js';
import type { MachineHost } from './machine-host.js';

/** A file of a snapshot with its bytes. */
export interface SnapshotBytes {
  /** Relative to the state machine's directory, with forward slashes. */
  readonly name: string;
  readonly content: Uint8Array;
}

/** Makes a machine take a snapshot. Returns its description, or undefined if it takes none. */
export async function takeSnapshot(
  environment: Environment,
  host: MachineHost,
  captured?: () => void,
): Promise<SnapshotInfo | undefined> {
  const { machine, index } = host;
  const taken = await host.call('snapshot', 'takeSnapshot', () =>
    takeSnapshotOf(machine, captured),
  );
  if (taken < 0) return undefined;
  if (taken !== index) {
    const text = `takeSnapshot returned ${taken} when ${index} entries are applied`;
    environment.broken('snapshot', index, text);
  }
  const info = machine.getLatestSnapshot();
  if (info?.termIndex.index === taken) return info;
  const text = `getLatestSnapshot is at ${info?.termIndex.index}, takeSnapshot returned ${taken}`;
  return environment.broken('snapshot', index, text);
}

/** The files that a leader sends of a durable state that has just been flushed. */
export async function readCopy(
  environment: Environment,
  host: MachineHost,
  api: StateMachineDurableApi,
): Promise<SnapshotBytes[]> {
  const directory = join(host.storage.temporaryDirectory, 'copy');
  const copy = await host.call('install', 'the copy of the state', () =>
    api.copy(directory, new AbortController().signal),
  );
  if (copy.termIndex.index === host.index) return readSnapshot(environment, host, copy, directory);
  return environment.broken(
    'install',
    host.index,
    `the copy of the state is at ${copy.termIndex.index}`,
  );
}

/** Reads the files of a snapshot and checks them against its description. */
export async function readSnapshot(
  environment: Environment,
  host: MachineHost,
  { termIndex, files }: SnapshotInfo,
  directory = host.storage.stateMachineDirectory,
): Promise<SnapshotBytes[]> {
  const read: SnapshotBytes[] = [];
  const broken = (text: string, cause?: unknown): never =>
    environment.broken('snapshot', termIndex.index, text, cause);
  if (files.length === 0) broken('the snapshot has no file');
  for (const { path, sizeBytes, digest } of files) {
    let content: Uint8Array;
    try {
      content = await readFile(path);
    } catch (error) {
      return broken(`its file cannot be read: ${messageOf(error)}`, error);
    }
    if (content.length < sizeBytes) {
      broken(`${path} has ${content.length} bytes, the snapshot says ${sizeBytes}`);
    }
    content = content.subarray(0, sizeBytes);
    const md5 = createHash('md5').update(content).digest();
    if (digest !== undefined && Buffer.compare(digest, md5) !== 0) {
      broken(`the MD5 of ${path} does not match the snapshot's digest`);
    }
    const name = relative(directory, path);
    read.push({ name, content });
  }
  return read;
}

/**
 * Replaces a paused machine's directory with a snapshot, as a server does with a received snapshot
 * (spec: consensus 5.5).
 */
export async function placeSnapshot(
  environment: Environment,
  host: MachineHost,
  index: number,
  files: readonly SnapshotBytes[],
): Promise<void> {
  const fs = nodeFileSystem();
  const directory = incomingDirectory(host.storage, 'check');
  const incoming = await IncomingSnapshot.create({
    directory,
    retryCachePath: join(host.storage.currentDirectory, 'retry-cache'),
    fs,
    logger: NULL_LOGGER,
    wallTimeMs: () => Date.now(),
  });
  try {
    for (const { name, content } of files) {
      await incoming.write({
        filename: `sm/${name}`,
        totalSizeBytes: content.length,
        fileDigest: new Uint8Array(createHash('md5').update(content).digest()),
        chunkIndex: 0,
        offsetBytes: 0,
        data: content,
        done: true,
      });
    }
    await incoming.complete();
  } catch (error) {
    const text = `its files cannot be sent to other servers: ${toError(error).message}`;
    environment.broken('install', index, text, error);
  }
  await swapSnapshot({ storage: host.storage, fs, logger: NULL_LOGGER }, directory);
}
