import { rm } from 'node:fs/promises';

/** Deletes a directory, with retries because an abandoned machine may still be writing to it. */
export function removeTree(path: string): Promise<void> {
  return rm(path, { recursive: true, force: true, maxRetries: 5, retryDelay: 10 });
}
