import { posix, win32 } from 'node:path';
import { usePathsOf } from 'kontiki/internal';
import { loadDataStreams, REAL_WORLD } from 'kontiki/internal/simulator';
import { VIOLATIONS } from '#src/model/rules.js';
import { loadBusboy } from '#src/s3/body/form.js';
import { loadSaxes } from '#src/s3/xml/parse.js';
import { startAdvice } from './advice.js';
import { behaviours } from './behaviours.js';
import { FaultRunner } from './faults/runner.js';
import { INVARIANTS } from './invariants/index.js';
import { lostDrives } from './lost-drives.js';
import { witness } from './model/witness.js';
import { askGate, listContainers, prepareJoiner, readStatus, setRedundancy } from './operator.js';
import { Recovery } from './recovery.js';
import { Run, type TimelineEntry, type Violation } from './run.js';
import { pick, type Scenario } from './scenario.js';
import { hasWindowsPaths, isCrowded } from './settings.js';
import { createBuckets } from './workload/buckets.js';
import { command } from './workload/client.js';
import { runUser } from './workload/users.js';
import { checkVisitedBuckets, deleteVisitedBuckets } from './workload/visitors/closing.js';
import { runVisitors } from './workload/visitors/crowd.js';

export interface SimulationResult {
  readonly seed: number;
  readonly violation: Violation | undefined;
  /** Changes if any event has another time or order. */
  readonly hash: number;
  readonly events: number;
  readonly virtualMs: number;
  /** The requests of clients that were answered. */
  readonly operations: number;
  readonly reached: ReadonlyMap<string, number>;
  readonly timeline: readonly TimelineEntry[];
}

const FORMED_WITHIN_MS = 40_000;
const FAULTS_END_WITHIN_MS = 150_000;
const TICK_MS = 500;
const STATUS_EVERY_MS = 1500;
/** Many times the events of the longest sound run. */
const MAX_EVENTS = 1_500_000;

async function formCluster(run: Run, faults: FaultRunner): Promise<boolean> {
  const { founders, joiners, startFaults, redundancy } = run.scenario;
  const first = Array.from({ length: founders }, () => run.addMachine());
  const peers = first.map(({ address }) => address);
  for (const machine of founders > 1 ? first : []) machine.flags = { ...machine.flags, peers };
  for (let n = 0; n < joiners; n++) prepareJoiner(run);
  faults.plan(startFaults);
  for (const machine of run.machines) machine.release();
  while (run.nowMs < FORMED_WITHIN_MS) {
    await run.sleep(100);
    if (!run.nodes.every(({ isReady }) => isReady)) continue;
    if (redundancy !== undefined && !(await setRedundancy(run, redundancy))) continue;
    if ((await command(run, createBuckets)).error === undefined) return true;
  }
  run.fail('availability', 'the cluster has not formed');
  return false;
}

export async function tick(run: Run): Promise<never> {
  for (;;) {
    await run.sleep(TICK_MS);
    run.emit((observer) => observer.onTick?.());
  }
}

async function watchStatus(run: Run): Promise<void> {
  while (!run.isHealing) {
    await readStatus(run);
    run.spawn(listContainers(run));
    if (run.random.chance(30)) await askGate(run, pick(run.random, run.nodes));
    await run.sleep(STATUS_EVERY_MS);
  }
}

async function play(run: Run): Promise<void> {
  const { scenario } = run;
  const faults = new FaultRunner(run);
  if (!(await formCluster(run, faults))) return;
  run.spawn(tick(run));
  await readStatus(run);
  run.spawn(watchStatus(run));
  const users = Array.from({ length: scenario.clients }, (_, n) => runUser(run, n + 1));
  if (scenario.visitors) users.push(runVisitors(run, scenario.visitors));
  faults.plan(scenario.faults);
  const usersDone = Promise.all(users);
  run.spawn(usersDone);
  await run.sleep(scenario.durationMs);
  await run.until(() => !faults.isOneAlone, FAULTS_END_WITHIN_MS);
  run.isHealing = true;
  run.note('fault', 'the faults end');
  if (!(await run.until(() => faults.isIdle, FAULTS_END_WITHIN_MS))) {
    throw new Error('a fault has not ended');
  }
  await usersDone;
  if (isCrowded(scenario)) {
    await checkVisitedBuckets(run);
    await deleteVisitedBuckets(run);
  }
  await new Recovery(run).run();
  // Only the operator's repairs may have brought the OM back.
  await checkVisitedBuckets(run);
}

/**
 * Runs a scenario in virtual time: whole nodes and clients, with the scenario's faults. Then the
 * faults end, and the cluster must recover. One at a time in a process. A `script` takes the place
 * of the clients, the faults and the recovery.
 */
export async function simulate(
  scenario: Scenario,
  script = play,
  without: typeof INVARIANTS = [],
): Promise<SimulationResult> {
  await Promise.all([loadDataStreams(), loadSaxes(), loadBusboy()]);
  const run = new Run(scenario);
  const { loop } = run.world;
  const invariants = INVARIANTS.filter((one) => !without.includes(one));
  run.observers.push(...invariants.map((invariant) => invariant(run)), behaviours(run));
  run.observers.push(startAdvice(run), lostDrives(run), witness(run));
  // A rejection or an exception that nobody handles would end a real node.
  const onCrash = (error: unknown): void =>
    run.fail('assertions', `unhandled: ${(error as Error)?.stack ?? error}`);
  const listeners = process.rawListeners(
    'unhandledRejection',
  ) as NodeJS.UnhandledRejectionListener[];
  process.removeAllListeners('unhandledRejection').on('unhandledRejection', onCrash);
  const onViolation = (error: unknown): void => run.fail('assertions', `${(error as Error).stack}`);
  VIOLATIONS.subscribe(onViolation);
  let isOver = false;
  usePathsOf(hasWindowsPaths(scenario) ? win32 : posix);
  REAL_WORLD.enter();
  try {
    run.spawn(script(run).then(() => (isOver = true)));
    await loop.run(() => {
      if (loop.eventCount > MAX_EVENTS) run.fail('availability', 'the nodes are in a busy loop');
      if (REAL_WORLD.trespass !== undefined)
        run.fail('determinism', `${REAL_WORLD.trespass.stack}`);
      return isOver || run.violation !== undefined;
    });
  } catch (error) {
    onCrash(error);
  } finally {
    REAL_WORLD.leave();
    usePathsOf();
    VIOLATIONS.unsubscribe(onViolation);
    process.off('unhandledRejection', onCrash);
    for (const listener of listeners) process.on('unhandledRejection', listener);
  }
  if (run.violation === undefined) run.emit((observer) => observer.atEnd?.());
  const { violation, reached, timeline, nowMs: virtualMs } = run;
  const operations = run.history.answered + run.replies.answered;
  const counts = { hash: loop.hash, events: loop.eventCount, virtualMs, operations };
  return { seed: scenario.seed, violation, ...counts, reached, timeline };
}
