/** Is loaded into the measured node, and answers questions about its main thread. */
import { readFileSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { isMainThread } from 'node:worker_threads';

export type Question = 'begin-pauses' | 'longest-pause' | 'live-heap';

const TICK_MS = 5;
const cpuMs = (): number =>
  Number.parseInt(readFileSync('/proc/thread-self/schedstat', 'latin1'), 10) / 1e6;

let timer: NodeJS.Timeout | undefined;
let [lastMs, longestMs] = [0, 0];

/** A pause is counted in CPU time, which other processes do not lengthen. */
function tick(): void {
  const nowMs = cpuMs();
  [lastMs, longestMs] = [nowMs, Math.max(longestMs, nowMs - lastMs)];
}

function answer(question: Question): number {
  switch (question) {
    case 'begin-pauses':
      [lastMs, longestMs] = [cpuMs(), 0];
      timer = setInterval(tick, TICK_MS).unref();
      return 0;
    case 'longest-pause':
      clearInterval(timer);
      tick();
      return longestMs;
    case 'live-heap':
      setFlagsFromString('--expose-gc');
      runInNewContext('gc')();
      return process.memoryUsage().heapUsed;
  }
}

// Threads and child processes inherit the flag that loads this file.
const askerPid = Number(process.env['KONTIKI_PROBE_ASKER']);
if (process.ppid === askerPid && isMainThread) {
  process.on('message', (question: Question) => process.send!(answer(question)));
  process.channel!.unref();
}
