import { equal } from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Worker } from 'node:worker_threads';
import { END_GRACE_MS, isAnyThreadStuck, machineThreads } from './machine-threads.js';
import type { ThreadHandle } from './platform.js';

const platform = machineThreads();

/** Resolves once the thread has replied to a call, which it refuses, since it has no gateway. */
function startThread(): Promise<{ handle: ThreadHandle; exited: Promise<Error | undefined> }> {
  return new Promise((resolve) => {
    let onExit: (error: Error | undefined) => void = () => undefined;
    const exited = new Promise<Error | undefined>((done) => {
      onExit = done;
    });
    const handle = platform!.start({ onMessage: () => resolve({ handle, exited }), onExit });
    handle.post({ text: JSON.stringify([[1, 'retire', -1, {}]]), attachments: [] }, []);
  });
}

describe('a gateway thread that is killed (O-111b)', { skip: platform === undefined }, () => {
  it('ends by itself, and is not stopped in the middle of its work', async (t) => {
    const { handle, exited } = await startThread();
    const terminate = t.mock.method(Worker.prototype, 'terminate');
    t.mock.timers.enable({ apis: ['setTimeout'] });
    handle.kill();
    equal(await exited, undefined);
    equal(terminate.mock.callCount(), 0);
  });

  it('is stopped by force if it does not react', async (t) => {
    const { handle, exited } = await startThread();
    t.mock.method(Worker.prototype, 'postMessage', () => undefined);
    t.mock.timers.enable({ apis: ['setTimeout'] });
    handle.kill();
    equal(isAnyThreadStuck(), true);
    t.mock.timers.tick(END_GRACE_MS);
    await exited;
    equal(isAnyThreadStuck(), false);
  });
});
