import { RaftPeerRole } from '../../protocol/peer.js';
import { Transaction } from '../../server/apply/transaction-context.js';
import { appendAll, checkState, countAt, follow } from './agreement.js';
import { messagesOf } from './check-replies.js';
import { pointsOf } from './check-snapshots.js';
import type { Run, RunEntry } from './entries.js';
import type { Environment } from './environment.js';
import { Leading } from './lead.js';
import type { MachineHost } from './machine-host.js';

/** The number of entries appended but not yet applied. */
const AHEAD = 4;

/** Whether any entry of a run has state machine data. */
export function hasData(run: Run): boolean {
  return run.entries.some((entry) => entry.kind === 'write' && entry.entry.hasData);
}

/** Checks the data API of a machine (spec: consensus 6.4). */
export async function checkData(environment: Environment, run: Run): Promise<void> {
  for (const point of pointsOf(environment, run)) {
    const count = Math.max(0, point - AHEAD);
    const host = await environment.newHost();
    await follow(environment, host, run, 0, count, 'deterministic');
    await appendAll(host, run.entries.slice(count, point));
    await checkReads(environment, host, run, count, point);
    await host.restart(environment.below(2) === 0);
    await follow(environment, host, run, countAt(run, host.index), count, 'data', point);
    await checkReads(environment, host, run, count, point);
    await follow(environment, host, run, count, point, 'data', point);
    await checkReads(environment, host, run, point, point);
    await environment.discard(host);
    for (const isKilled of [false, true]) await checkTruncation(environment, run, count, isKilled);
  }
}

/**
 * Data of unapplied entries must be read back unchanged. Data of applied entries may have been
 * overwritten since, but must keep its size.
 */
async function checkReads(
  environment: Environment,
  host: MachineHost,
  run: Run,
  applied: number,
  appended: number,
): Promise<void> {
  for (const [place, entry] of run.entries.slice(0, appended).entries()) {
    // The data of a failed write is never read.
    const isWhole = place >= applied && run.outcomes[place]?.startsWith('error') === false;
    await checkRead(environment, host, entry, isWhole);
  }
}

async function checkRead(
  environment: Environment,
  host: MachineHost,
  entry: RunEntry,
  isWhole: boolean,
): Promise<void> {
  if (entry.kind !== 'write' || entry.entry.data === undefined) return;
  const { index } = entry.position;
  const { stored } = entry;
  const { data } = entry.entry;
  const api = host.machine.dataApi;
  const context =
    environment.below(2) === 0 ? undefined : Transaction.ofEntry(RaftPeerRole.FOLLOWER, stored);
  const read = await host.call('data', `dataApi.read of ${index}`, () =>
    api?.read(stored, context),
  );
  if (read === undefined || read.length !== data.length) {
    const text = `dataApi.read returned ${read?.length} bytes for an entry with ${data.length}`;
    environment.broken('data', index, text);
  }
  if (isWhole && Buffer.compare(read, data) !== 0) {
    environment.broken(
      'data',
      index,
      'dataApi.read returned different bytes than dataApi.write received',
    );
  }
}

/**
 * Replaces entries with others: either a deposed leader's entries are truncated, or the process is
 * killed after their data is written but before they reach the log.
 */
async function checkTruncation(
  environment: Environment,
  run: Run,
  count: number,
  isKilled: boolean,
): Promise<void> {
  const other = await environment.newHost();
  await follow(environment, other, run, 0, count, 'deterministic');
  const position = run.entries[count - 1]?.position ?? { term: 1, index: -1 };
  const leading = new Leading(environment, other);
  leading.continueAfter(position);
  const branch: RunEntry[] = [];
  for (const message of messagesOf(environment, 2 * AHEAD)) {
    const started = await leading.start(message);
    if (started !== undefined) branch.push(started.entry);
    if (branch.length === AHEAD) break;
  }
  await environment.discard(other);

  // The earlier entries are in the log, but not all of them are applied.
  const host = await environment.newHost();
  const applied = Math.max(0, count - AHEAD);
  await follow(environment, host, run, 0, applied, 'deterministic');
  await appendAll(host, run.entries.slice(applied, count));
  if (environment.below(2) === 0) {
    await host.restart(environment.below(2) === 0);
    await follow(environment, host, run, countAt(run, host.index), applied, 'data', count);
  }
  await appendAll(host, branch);
  if (isKilled) {
    await host.restart(false);
    await follow(environment, host, run, countAt(run, host.index), applied, 'data', count);
  } else {
    const api = host.machine.dataApi;
    const from = position.index + 1;
    await host.call('data', `dataApi.truncate from ${from} on`, () => api?.truncate(from));
    host.truncated(from);
  }
  await checkState(environment, host, run, applied, 'data');
  const appended = Math.min(run.entries.length, count + AHEAD);
  await appendAll(host, run.entries.slice(count, appended));
  await checkReads(environment, host, run, applied, appended);
  await follow(environment, host, run, applied, run.entries.length, 'data', appended);
  await checkState(environment, host, run, run.entries.length, 'data');
  await environment.discard(host);
}
