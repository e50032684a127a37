import { InvalidArgumentError } from '../../common/errors.js';
import { checkCloses } from './check-close.js';
import { checkData, hasData } from './check-data.js';
import { checkReplies } from './check-replies.js';
import { checkDigests, checkPauses, checkRestarts } from './check-restarts.js';
import { checkSnapshots } from './check-snapshots.js';
import { checkUnknown } from './check-unknown.js';
import { Environment } from './environment.js';
import type { MachineCheckOptions, MachineCheckReport, StateMachineSubject } from './subject.js';

const DEFAULTS = { seed: 1, runs: 3, transactions: 30, settleTimeoutMs: 10_000 };

/**
 * Checks that a state machine meets the contract that servers rely on. Several instances are driven
 * with random transactions, as a server would drive them, and compared. They take, restore and
 * install snapshots, are closed, killed, paused and restarted after each entry, and receive invalid
 * input. Needs neither a network nor a test runner.
 *
 * Resolves with a report of what was checked. Rejects with StateMachineCheckError, which names the
 * violated rule, the log index and the seed that reproduces the run, or with InvalidArgumentError
 * if the state machine accepts none of the subject's transactions.
 */
export async function checkStateMachine(
  subject: StateMachineSubject,
  options: MachineCheckOptions = {},
): Promise<MachineCheckReport> {
  const { seed, runs, transactions, settleTimeoutMs } = { ...DEFAULTS, ...options };
  const reports: MachineCheckReport[] = [];
  for (let run = 0; run < runs; run++) {
    reports.push(await checkOnce(subject, seed + run, transactions, settleTimeoutMs));
  }
  const sum = (count: (report: MachineCheckReport) => number): number =>
    reports.reduce((total, report) => total + count(report), 0);
  return {
    seeds: reports.flatMap((report) => report.seeds),
    entries: sum((report) => report.entries),
    refused: sum((report) => report.refused),
    hasSnapshots: reports.every((report) => report.hasSnapshots),
    hasData: reports.some((report) => report.hasData),
  };
}

async function checkOnce(
  subject: StateMachineSubject,
  seed: number,
  transactions: number,
  settleTimeoutMs: number,
): Promise<MachineCheckReport> {
  const environment = await Environment.create(subject, seed, settleTimeoutMs);
  try {
    const run = await checkReplies(environment, transactions);
    if (!run.entries.some(({ kind }) => kind === 'write')) {
      throw new InvalidArgumentError(
        `the state machine accepts none of ${run.refused} transactions of the test`,
        { cause: run.refusal },
      );
    }
    const hasSnapshots = await checkSnapshots(environment, run);
    await checkRestarts(environment, run);
    await checkPauses(environment, run, hasSnapshots);
    if (hasData(run)) await checkData(environment, run);
    await checkUnknown(environment, run);
    await checkCloses(environment, run);
    await checkDigests(environment, run);
    const { refused } = run;
    const { length: entries } = run.entries;
    return { seeds: [seed], entries, refused, hasSnapshots, hasData: hasData(run) };
  } finally {
    await environment.close();
  }
}
