/** Works through the files or keys of a folder. One that fails is named, and the rest go on. */
import { setMaxListeners } from 'node:events';
import { KontikiError } from 'kontiki';
import { CliError, lineOf } from 'kontiki/cli';
import { isStoreError } from '../../model/errors.js';
import { failureOf, ProgressLine, printJson, printWarning } from '../output.js';

/** The work on one file or key. */
export interface Task {
  /** Names it in a failure. */
  readonly subject: { readonly key: string } | { readonly file: string };
  run(): Promise<void>;
}

export interface BatchOptions {
  /** What is done to each, as in "3 were not stored". */
  readonly verb: string;
  readonly parallel: number;
  readonly json: boolean | undefined;
  readonly signal: AbortSignal;
  /** Prints what was done. It is called also if something failed. */
  summarize(): void;
}

const codeOf = (error: unknown): unknown => (error as { code?: unknown } | undefined)?.code;

/** Whether all further tasks would fail too, possibly each after a long wait. */
function isGeneral(error: unknown): boolean {
  if (error instanceof KontikiError) {
    return isStoreError(error, 'Unavailable', 'NoSuchBucket', 'ClusterFull', 'Closed');
  }
  return ['ENOSPC', 'EDQUOT', 'EROFS'].includes(String(codeOf(error)));
}

/** Starts the tasks in their order, and fails at the end if one of them failed. */
export async function runBatch(tasks: AsyncIterable<Task>, options: BatchOptions): Promise<void> {
  const { verb, signal } = options;
  // Each task in flight listens to it.
  setMaxListeners(0, signal);
  using progress = new ProgressLine();
  const running = new Set<Promise<void>>();
  let done = 0;
  let failed = 0;
  let general: unknown;
  const attempt = async ({ subject, run }: Task): Promise<void> => {
    try {
      await run();
      done += 1;
      progress.show(`${verb} ${done}`);
    } catch (error) {
      if (signal.aborted) return;
      failed += 1;
      if (isGeneral(error)) general ??= error;
      progress.end();
      const message = lineOf(error);
      if (options.json) printJson<'failure in a folder'>({ ...subject, error: failureOf(error) });
      printWarning(`not ${verb}: ${'key' in subject ? subject.key : subject.file}: ${message}`);
    }
  };
  try {
    for await (const task of tasks) {
      if (signal.aborted || general !== undefined) break;
      const one: Promise<void> = attempt(task).finally(() => running.delete(one));
      running.add(one);
      if (running.size >= options.parallel) await Promise.race(running);
    }
  } finally {
    await Promise.all(running);
    progress.end();
  }
  options.summarize();
  signal.throwIfAborted();
  if (general !== undefined) throw new CliError(`stopped before the end: ${lineOf(general)}`);
  if (failed > 0) {
    throw new CliError(`${failed} of ${done + failed} could not be ${verb}: see the lines above`);
  }
}
