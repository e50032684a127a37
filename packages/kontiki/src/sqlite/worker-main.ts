/** The program of a `JobThread`. */
import { parentPort, workerData } from 'node:worker_threads';
import { messageOf } from '../common/errors.js';
import { loadDriver, sqliteCodeOf } from './driver.js';
import type { JobReply, JobRequest, ThreadData } from './job-thread.js';
import { Jobs } from './jobs.js';

const { location, path, isAborted } = workerData as ThreadData;
let jobs: Jobs | undefined;
let last: Promise<void> = Promise.resolve();

function throwIfAborted(): void {
  if (Atomics.load(isAborted, 0) !== 0) throw new Error('the work on the database was aborted');
}

async function serve({ name, argument }: JobRequest): Promise<JobReply> {
  try {
    if (name !== 'close') jobs ??= new Jobs(loadDriver(location), path, throwIfAborted);
    return { result: await jobs?.[name](argument) };
  } catch (error) {
    return { message: messageOf(error), code: sqliteCodeOf(error) };
  }
}

parentPort?.on('message', (request: JobRequest) => {
  last = last.then(async () => {
    parentPort?.postMessage(await serve(request));
    if (request.name === 'close') parentPort?.close();
  });
});
