/** The program of a `JobThread`. */
import { parentPort, workerData } from 'node:worker_threads';
import { messageOf } from '../common/errors.js';
import { loadDriver, sqliteCodeOf } from './driver.js';
import type { JobReply, JobRequest, ThreadData } from './job-thread.js';
import { Jobs } from './jobs.js';

const { location, isAborted } = workerData as ThreadData;
const driver = loadDriver(location);
let jobs: Jobs | undefined;

function throwIfAborted(): void {
  if (Atomics.load(isAborted, 0) !== 0) throw new Error('the work on the database was aborted');
}

async function serve({ name, argument }: JobRequest): Promise<JobReply> {
  try {
    if (name !== 'open') return { result: await jobs?.[name](argument) };
    jobs = new Jobs(driver, argument, throwIfAborted);
    return { result: undefined };
  } catch (error) {
    return { message: messageOf(error), code: sqliteCodeOf(error) };
  }
}

parentPort?.on('message', (request: JobRequest | 'exit') => {
  if (request === 'exit') parentPort?.close();
  else void serve(request).then((reply) => parentPort?.postMessage(reply));
});
