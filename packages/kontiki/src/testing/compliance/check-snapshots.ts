import { takeSnapshotOf } from '../../statemachine/take-snapshot.js';
import { appendAll, checkResult, checkState, countAt, follow } from './agreement.js';
import type { Outcome, Run } from './entries.js';
import type { Environment } from './environment.js';
import type { MachineHost } from './machine-host.js';
import { readSnapshot, type SnapshotBytes, takeSnapshot } from './snapshot-files.js';

/** The number of points in a run at which snapshots are checked. */
const POINTS = 4;
/** The number of entries applied while a snapshot is being written. */
const MEANWHILE = 3;

/** Picks points in a run, as entry counts, always including the end. */
export function pointsOf(environment: Environment, run: Run): number[] {
  const { length } = run.entries;
  const points = Array.from({ length: POINTS }, () => 1 + environment.below(length));
  return [...points, length];
}

/**
 * Checks the content of snapshots and that they restore the state. False if the machine takes none.
 */
export async function checkSnapshots(environment: Environment, run: Run): Promise<boolean> {
  for (const count of pointsOf(environment, run)) {
    const first = await environment.newHost();
    const files = await snapshotAt(environment, first, run, count);
    if (files === undefined) return false;
    const hasFiles = first.machine.durableApi === undefined;
    if (hasFiles && environment.subject.sameSnapshots !== false) {
      const second = await environment.newHost();
      const others = (await snapshotAt(environment, second, run, count)) ?? [];
      compare(environment, second.index, files, others);
      await environment.discard(second);
    }
    if (hasFiles) await checkKept(environment, first, run, count, files);
    await environment.discard(first);
    const restored = await environment.newHost();
    await snapshotAt(environment, restored, run, count);
    await checkRestored(environment, restored, run, count);
    await environment.discard(restored);
    await checkMeanwhile(environment, run, Math.min(count, run.entries.length - MEANWHILE));
  }
  return true;
}

/** Follows a run for `count` entries, takes a snapshot and returns its files. */
export async function snapshotAt(
  environment: Environment,
  host: MachineHost,
  run: Run,
  count: number,
): Promise<SnapshotBytes[] | undefined> {
  await follow(environment, host, run, 0, count, 'deterministic');
  const info = await takeSnapshot(environment, host);
  if (info === undefined) return undefined;
  return host.machine.durableApi === undefined ? readSnapshot(environment, host, info) : [];
}

function compare(
  environment: Environment,
  index: number,
  a: readonly SnapshotBytes[],
  b: readonly SnapshotBytes[],
): void {
  for (let i = 0; i < Math.max(a.length, b.length); i++) {
    const [x, y] = [a[i], b[i]];
    if (x !== undefined && y !== undefined && x.name === y.name) {
      if (Buffer.compare(x.content, y.content) === 0) continue;
      const text = `two machines with the same state write different bytes into ${x.name}`;
      environment.broken('snapshot', index, `${text} (sameSnapshots: false allows that)`);
    }
    const text = `two machines with the same state write ${x?.name} and ${y?.name}`;
    environment.broken('snapshot', index, text);
  }
}

/** Later applies must not change the latest snapshot, because it may be sent to followers. */
async function checkKept(
  environment: Environment,
  host: MachineHost,
  run: Run,
  count: number,
  files: readonly SnapshotBytes[],
): Promise<void> {
  await follow(environment, host, run, count, run.entries.length, 'deterministic');
  const { index } = host;
  const info = host.machine.getLatestSnapshot();
  const taken = run.entries[count - 1]?.position.index;
  if (info === undefined || info.termIndex.index !== taken) {
    const text = `getLatestSnapshot is at ${info?.termIndex.index} now, it was at ${taken}`;
    environment.broken('snapshot', index, text);
  }
  const kept = await readSnapshot(environment, host, info);
  const isSame = (file: SnapshotBytes, i: number): boolean =>
    kept[i]?.name === file.name && Buffer.compare(kept[i].content, file.content) === 0;
  if (files.length === kept.length && files.every(isSame)) return;
  environment.broken('snapshot', index, `later entries changed the snapshot at ${taken}`);
}

/** A machine restored from the snapshot must behave like one that never stopped. */
async function checkRestored(
  environment: Environment,
  host: MachineHost,
  run: Run,
  count: number,
): Promise<void> {
  const { length } = run.entries;
  const { index } = host;
  await host.restart(false);
  if (host.index !== index) {
    const text = `a machine restored from the snapshot at ${index} reports index ${host.index}`;
    environment.broken('restore', index, text);
  }
  await checkState(environment, host, run, count, 'restore');
  await follow(environment, host, run, count, length, 'restore');
  await checkState(environment, host, run, length, 'restore');
  // The latest snapshot must survive the removal of older ones.
  await takeSnapshot(environment, host);
  const { machine } = host;
  await host.call('snapshot', 'cleanupOldSnapshots', () => machine.cleanupOldSnapshots(1));
  await host.restart(false);
  await checkState(environment, host, run, countAt(run, host.index), 'restore');
  if (host.index !== run.entries[length - 1]?.position.index) {
    const text = `cleanupOldSnapshots(1) leaves the snapshot at ${host.index}`;
    environment.broken('snapshot', host.index, text);
  }
}

/** Entries applied while a snapshot is being written must not be partly included in it. */
async function checkMeanwhile(environment: Environment, run: Run, count: number): Promise<void> {
  if (count < 1) return;
  const host = await environment.newHost();
  await follow(environment, host, run, 0, count, 'deterministic');
  const next = run.entries.slice(count, count + MEANWHILE);
  await appendAll(host, next);
  const ends: (Promise<Outcome> | Outcome)[] = [];
  const captured = (): void => {
    if (ends.length > 0) return;
    for (const entry of next) ends.push(host.begin(entry));
  };
  const { machine } = host;
  await host.call('snapshot', 'takeSnapshot', () => takeSnapshotOf(machine, captured));
  for (const [i, end] of ends.entries()) {
    const outcome = await host.settled('applyTransaction', end);
    checkResult(environment, host, run, count + i, outcome, 'snapshot');
  }
  await host.restart(false);
  await checkState(environment, host, run, countAt(run, host.index), 'snapshot');
  await environment.discard(host);
}
