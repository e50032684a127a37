import { close, closeSync, fsync, open, openSync } from 'node:fs';
import { called } from './called.js';
import { retryOnExhaustion } from './retries.js';

interface Running {
  /** Resolves when the fsync has ended, successfully or not. */
  readonly ended: Promise<void>;
  /** The next fsync, shared by all callers that arrived meanwhile. */
  next: Promise<void> | undefined;
}

const ignore = (): void => undefined;

/**
 * Runs at most one fsync per directory at a time. A running fsync may have started before a
 * caller's change, so callers that arrive meanwhile share the next one. When many groups start
 * together, they all wait for the same few directories.
 */
export class DirectorySyncs {
  readonly #running = new Map<string, Running>();
  readonly #sync: (path: string) => Promise<void>;

  /** `sync` performs one fsync. Default: the system's. */
  constructor(sync: (path: string) => Promise<void> = syncNow) {
    this.#sync = sync;
  }

  /** Resolves once all changes made to the directory before this call are durable. */
  sync(path: string): Promise<void> {
    const running = this.#running.get(path);
    if (running === undefined) return this.#start(path);
    running.next ??= running.ended.then(() => this.#start(path));
    return running.next;
  }

  #start(path: string): Promise<void> {
    const result = this.#sync(path);
    const running: Running = { ended: result.then(ignore, ignore), next: undefined };
    this.#running.set(path, running);
    void running.ended.then(() => {
      if (running.next === undefined) this.#running.delete(path);
    });
    return result;
  }
}

/** One fsync of a directory. */
export async function syncNow(path: string, mayHang = false): Promise<void> {
  // Opening synchronously is cheap: the directory has just changed, so it is cached.
  const fd = await retryOnExhaustion(() =>
    mayHang ? called<number>((done) => open(path, 'r', done)) : openSync(path, 'r'),
  );
  try {
    await called<void>((done) => fsync(fd, done));
  } finally {
    if (mayHang) await called<void>((done) => close(fd, done));
    else closeSync(fd);
  }
}
