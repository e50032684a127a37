import { appendAll, checkState, countAt, follow } from './agreement.js';
import { pointsOf, snapshotAt } from './check-snapshots.js';
import type { Run } from './entries.js';
import type { Environment } from './environment.js';
import type { MachineHost } from './machine-host.js';
import { checkNothingOpen } from './open-files.js';
import { placeSnapshot, readCopy, takeSnapshot } from './snapshot-files.js';

/** The number of entries appended but not yet applied at a restart or pause. */
const AHEAD = 2;

/**
 * Restarts a machine after each entry of the run, gracefully or by a crash, with an older snapshot
 * or none. Replaying the log must restore the previous state.
 */
export async function checkRestarts(environment: Environment, run: Run): Promise<void> {
  for (let count = 1; count <= run.entries.length; count++) {
    const host = await environment.newHost();
    const appended = await followAhead(environment, host, run, count);
    await host.restart(environment.below(2) === 0);
    await replayAndContinue(environment, host, run, { count, appended, promise: 'restart' });
    await environment.discard(host);
  }
}

/** Digests show differences that no query does, and must not depend on a restart. */
export async function checkDigests(environment: Environment, run: Run): Promise<void> {
  const digests = new Set<string | undefined>();
  const { length } = run.entries;
  for (const restartAt of [0, Math.ceil(length / 2)]) {
    const host = await environment.newHost();
    await follow(environment, host, run, 0, restartAt, 'deterministic');
    if (restartAt > 0) await takeSnapshot(environment, host);
    await host.restart(true);
    await follow(
      environment,
      host,
      run,
      countAt(run, host.index),
      length,
      'deterministic',
      restartAt,
    );
    const { signal } = new AbortController();
    digests.add(
      await host.call('deterministic', 'digest', () =>
        host.machine.digestApi?.digest(() => undefined, signal),
      ),
    );
    digests.delete(undefined);
    if (digests.size > 1)
      environment.broken(
        'deterministic',
        host.index,
        'two machines with the same log have different digests',
      );
    await environment.discard(host);
  }
}

/** Pauses and resumes a machine, both with and without installing another machine's snapshot. */
export async function checkPauses(
  environment: Environment,
  run: Run,
  hasSnapshots: boolean,
): Promise<void> {
  for (const count of pointsOf(environment, run)) {
    const host = await environment.newHost();
    const appended = await followAhead(environment, host, run, count);
    await pause(environment, host, 'pause');
    const { machine } = host;
    await host.call('pause', 'reinitialize', () => machine.reinitialize());
    host.startAfter(machine.lastAppliedTermIndex);
    await replayAndContinue(environment, host, run, { count, appended, promise: 'pause' });
    await environment.discard(host);
    if (hasSnapshots) await checkInstall(environment, run, count);
  }
}

/** A lagging machine installs the snapshot of an up-to-date one. */
async function checkInstall(environment: Environment, run: Run, count: number): Promise<void> {
  const leader = await environment.newHost();
  const taken = (await snapshotAt(environment, leader, run, count)) ?? [];
  const { durableApi } = leader.machine;
  const files = durableApi === undefined ? taken : await readCopy(environment, leader, durableApi);
  const { index } = leader;
  await environment.discard(leader);
  const host = await environment.newHost();
  const behind = environment.below(count);
  await follow(environment, host, run, 0, behind, 'deterministic');
  if (behind > 0 && environment.below(2) === 0) await takeSnapshot(environment, host);
  // Its log may already extend beyond the snapshot.
  const reach = environment.below(2) === 0 ? count + AHEAD : behind;
  const appended = Math.min(run.entries.length, Math.max(behind, reach));
  await appendAll(host, run.entries.slice(behind, appended));
  await pause(environment, host, 'install');
  await placeSnapshot(environment, host, index, files);
  const { machine } = host;
  await host.call('install', 'reinitialize', () => machine.reinitialize());
  const loaded = machine.getLatestSnapshot()?.termIndex;
  if (loaded === undefined || loaded.index !== index) {
    const text = `after the snapshot at ${index} was installed, getLatestSnapshot is at `;
    environment.broken('install', index, `${text}${loaded?.index}`);
  }
  host.startAfter(loaded);
  const from = Math.max(count, appended);
  await replayAndContinue(environment, host, run, { count, appended: from, promise: 'install' });
  await environment.discard(host);
}

async function pause(
  environment: Environment,
  host: MachineHost,
  promise: 'pause' | 'install',
): Promise<void> {
  const { machine } = host;
  await host.call(promise, 'pause', () => machine.pause());
  checkNothingOpen(environment, host, promise, host.storage.stateMachineDirectory);
}

/**
 * Follows a run for `count` entries, possibly taking a snapshot. Returns how far it has appended.
 */
async function followAhead(
  environment: Environment,
  host: MachineHost,
  run: Run,
  count: number,
): Promise<number> {
  const atSnapshot = environment.below(count + 1);
  await follow(environment, host, run, 0, atSnapshot, 'deterministic');
  if (atSnapshot > 0 && environment.below(2) === 0) await takeSnapshot(environment, host);
  await follow(environment, host, run, atSnapshot, count, 'deterministic');
  const appended = Math.min(run.entries.length, count + AHEAD);
  await appendAll(host, run.entries.slice(count, appended));
  return appended;
}

interface Continuation {
  readonly count: number;
  readonly appended: number;
  readonly promise: 'restart' | 'pause' | 'install';
}

/** Replays the entries that the machine lacks, then applies a few more. */
async function replayAndContinue(
  environment: Environment,
  host: MachineHost,
  run: Run,
  { count, appended, promise }: Continuation,
): Promise<void> {
  const from = countAt(run, host.index);
  if (from > count) {
    const text = `the machine reports index ${host.index}, beyond what was applied`;
    environment.broken(promise, host.index, text);
  }
  await follow(environment, host, run, from, count, promise, appended);
  await checkState(environment, host, run, count, promise);
  const to = Math.min(run.entries.length, count + 2 * AHEAD);
  await follow(environment, host, run, count, to, promise, appended);
  await checkState(environment, host, run, to, promise);
}
