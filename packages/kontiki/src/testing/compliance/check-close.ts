import { appendAll, checkState, countAt, follow } from './agreement.js';
import type { Run } from './entries.js';
import type { Environment } from './environment.js';
import type { MachineHost } from './machine-host.js';
import { checkNothingChanges, checkNothingOpen } from './open-files.js';
import { takeSnapshot } from './snapshot-files.js';

/** The number of entries appended but not yet applied at close. */
const AHEAD = 2;

/** Closes used and unused machines, and checks that they leave no open files or background work. */
export async function checkCloses(environment: Environment, run: Run): Promise<void> {
  const idle = await environment.newHost();
  await checkClose(environment, idle);
  const { length } = run.entries;
  const host = await environment.newHost();
  const count = Math.max(0, length - AHEAD);
  await follow(environment, host, run, 0, count, 'deterministic');
  await takeSnapshot(environment, host);
  await appendAll(host, run.entries.slice(count));
  await checkClose(environment, host);
  await host.open();
  await checkState(environment, host, run, countAt(run, host.index), 'close');
  await environment.discard(host);
}

async function checkClose(environment: Environment, host: MachineHost): Promise<void> {
  await host.close();
  checkNothingOpen(environment, host, 'close', host.root);
  await checkNothingChanges(environment, host, host.root);
}
