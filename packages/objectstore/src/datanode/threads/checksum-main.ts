/** The entry point of a checksum thread. The build bundles it by itself, so it loads little. */
import { parentPort } from 'node:worker_threads';
import { type Job, runJob } from './checksum-jobs.js';

if (parentPort === null) throw new Error('this file is the program of a thread');
const port = parentPort;
port.on('message', (jobs: readonly Job[]) => port.postMessage(jobs.map(runJob)));
port.postMessage([]);
