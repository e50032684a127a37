/** A thread of the hash pool. It answers each message, in order. */
import { parentPort } from 'node:worker_threads';
import { createDigester, type Digester, type DigestName } from './digests.js';

export interface HashRequest {
  readonly jobId: number;
  readonly names: readonly DigestName[];
  /** Shared memory, which the sender may use again after the reply. */
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

/** After the last bytes of a job, its digests in the order of the names; otherwise empty. */
export type HashReply = readonly string[];

/** `jobs` holds the state of a thread's unfinished jobs. */
export async function hashNext(
  jobs: Map<number, Digester[]>,
  { jobId, names, bytes, isLast }: HashRequest,
): Promise<HashReply> {
  const digesters = jobs.get(jobId) ?? (await Promise.all(names.map(createDigester)));
  jobs.set(jobId, digesters);
  for (const digester of digesters) digester.update(bytes);
  if (!isLast) return [];
  jobs.delete(jobId);
  return digesters.map((digester) => Buffer.from(digester.digest()).toString('hex'));
}

const unfinished = new Map<number, Digester[]>();
let queue = Promise.resolve();
parentPort?.on('message', (request: HashRequest) => {
  // A rejection stays unhandled: it ends the thread, and the pool fails its jobs.
  queue = queue.then(async () => parentPort?.postMessage(await hashNext(unfinished, request)));
});
