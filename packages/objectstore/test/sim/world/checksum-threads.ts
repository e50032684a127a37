/** The checksum thread of a datanode. The faults of gateway threads strike it too (O-112). */
import type { SimProcess } from 'kontiki/internal/simulator';
import { type ChecksumPlatform, type Job, runJob } from '#src/datanode/threads/checksum-jobs.js';
import type { Run } from '../run.js';
import type { Machine } from './machine.js';
import { SimThread } from './threads.js';

/** Smaller chunks stay on the main thread, so that they could overtake larger ones. */
const LEAST_BYTES = 200;
const LONGEST_BATCH_MS = 4;
/** A thread that was given up may do a job at any time, so it repeats its copies for this long. */
const LINGER_MS = 500;
/** A fault seldom meets a job, so the thread also dies by itself, at so many of its batches. */
const DEATH_PERCENT = 3;
/** Only a copy leaves something behind. */
const DEATH_IN_COPY_PERCENT = 25;

export function checksumPlatformOf(run: Run, machine: Machine, main: SimProcess): ChecksumPlatform {
  const start: ChecksumPlatform['start'] = ({ onResults, onExit }) => {
    const thread = new SimThread(run, machine, () => main.timers.defer(() => onExit(undefined)));
    const { timers, random } = thread.process;
    const batches: (readonly Job[])[] = [];
    const answer = (): void => {
      const isCopy = batches[0]?.some(({ kind }) => kind === 'copy') === true;
      if (random.chance(isCopy ? DEATH_IN_COPY_PERCENT : DEATH_PERCENT)) {
        main.timers.defer(() => thread.end());
        thread.process.freeze();
        return;
      }
      const results = (batches.shift() ?? []).map(runJob);
      run.reach('job on a checksum thread');
      main.timers.defer(() => onResults(results));
    };
    const linger = (copies: readonly Job[], leftMs: number): void => {
      for (const job of copies) runJob(job);
      if (leftMs > 0) main.timers.schedule(1, () => linger(copies, leftMs - 1), true);
    };
    timers.defer(() => main.timers.defer(() => onResults([])));
    return {
      post(jobs) {
        batches.push(jobs);
        timers.schedule(random.below(LONGEST_BATCH_MS), answer);
      },
      kill() {
        const copies = batches.flat().filter(({ kind }) => kind === 'copy');
        if (copies.length > 0) linger(copies, LINGER_MS);
        thread.end();
      },
    };
  };
  return { suits: ({ length }) => length >= LEAST_BYTES, start };
}
