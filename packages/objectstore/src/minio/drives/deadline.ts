/**
 * Gives each read of MinIO's drives a deadline. A drive that hangs ends the import: to go on
 * without it could change which versions exist, after some were counted or copied. So all drives
 * share one queue, which takes nothing new until the overdue read has ended.
 */
import { nodeRuntime } from 'kontiki';
import { codeOf } from '../../common/files.js';
import { Drive } from '../../drive/drive.js';
import { messageOf, type StoreError, withNextStep } from '../../model/errors.js';

/** Enough for a hard drive to spin up, and to retry a weak sector. */
const TIMEOUT_MS = 60_000;

const queue = new Drive({
  path: "MinIO's drives",
  runtime: nodeRuntime(),
  timeoutMs: TIMEOUT_MS,
  // The walk and the copy limit their own reads.
  maxRunning: () => Number.POSITIVE_INFINITY,
});
/** Oldest first. */
const running = new Set<{ readonly path: string }>();

export function cannotRead(path: string, cause: unknown): StoreError {
  const next =
    codeOf(cause) === 'EACCES'
      ? "Run the import as a user who may read MinIO's files"
      : 'Correct that, or leave out this drive, and repeat the import';
  const problem = `cannot read ${path}: ${messageOf(cause)}`;
  return withNextStep('InvalidConfiguration', problem, next, { cause, details: { mayPass: true } });
}

/** After a timeout, the error of every read names the path that hangs. */
export async function inTime<Result>(path: string, read: () => Promise<Result>): Promise<Result> {
  const own = { path };
  try {
    return await queue.run(() => {
      running.add(own);
      return read().finally(() => running.delete(own));
    });
  } catch (error) {
    if (codeOf(error) !== 'ETIMEDOUT') throw error;
    const [oldest = own] = running;
    throw cannotRead(oldest.path, error);
  }
}

/** On a drive that hangs, nobody waits for it. */
export const closeInTime = (close: () => Promise<unknown>): Promise<void> => queue.release(close);

/** Closes `items` when the caller ends early. */
export async function* eachInTime<Item>(
  path: string,
  items: AsyncGenerator<Item, undefined>,
): AsyncGenerator<Item, undefined> {
  const next = () => inTime(path, () => items.next());
  try {
    for (let one = await next(); !one.done; one = await next()) yield one.value;
  } finally {
    await closeInTime(() => items.return(undefined));
  }
}
