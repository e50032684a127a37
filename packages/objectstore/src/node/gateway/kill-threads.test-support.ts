/**
 * Kills the gateway threads of a process that loads this file with `node --require`.
 *
 * - Each SIGUSR2 kills one. A line on standard error says when that has exited, that none serves,
 *   or that a new one does.
 * - With KONTIKI_TEST_THREAD_LIFE_MS, each thread serves for a random time up to that.
 */
import { randomInt } from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import threads, { type Worker } from 'node:worker_threads';
import { batchOfMessage, END, type ThreadMessage } from './platform.js';

const serving = new Set<Worker>();

/** The first way is that of a thread that was given up, and the second that of a bug. */
function kill(worker: Worker): void {
  if (!serving.delete(worker)) return;
  worker.once('exit', () => console.error('thread killer: one has exited'));
  if (randomInt(2) === 0) worker.postMessage(END);
  else worker.postMessage({ text: 'no JSON', attachments: [] });
}

function watch(worker: Worker): void {
  const lifeMs = Number(process.env['KONTIKI_TEST_THREAD_LIFE_MS'] ?? 0);
  worker.once('exit', () => serving.delete(worker));
  worker.on('message', function onMessage(message: ThreadMessage) {
    // Only a thread that has started is asked for its load.
    if (!batchOfMessage(message).text.includes('"busy":')) return;
    worker.off('message', onMessage);
    serving.add(worker);
    console.error('thread killer: a new one serves');
    if (lifeMs > 0) setTimeout(kill, randomInt(lifeMs), worker).unref();
  });
}

if (threads.isMainThread) {
  threads.Worker = class extends threads.Worker {
    constructor(...args: ConstructorParameters<typeof Worker>) {
      super(...args);
      if (String(args[0]).includes('thread-main.js')) watch(this);
    }
  };
  syncBuiltinESMExports();
  process.on('SIGUSR2', () => {
    if (serving.size === 0) console.error('thread killer: none serves');
    else kill([...serving][randomInt(serving.size)]!);
  });
}
