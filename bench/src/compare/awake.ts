import { spawn, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { allowedProcessors } from './pin.js';

/** Has a processor only while nothing else wants it. */
const AT_IDLE_PRIORITY = ['chrt', '--idle', '0'];
/** Ends by itself when the benchmark is killed. */
const SPIN = ['sh', '-c', 'while kill -0 "$PPID"; do :; done'];

export interface Awake extends Disposable {
  /** Of the processes that keep them so, one a processor; none where it is not done. */
  readonly pids: readonly number[];
}

function isVirtual(): boolean {
  const path = '/proc/cpuinfo';
  return existsSync(path) && /^flags.* hypervisor\b/m.test(readFileSync(path, 'latin1'));
}

function spinOn(processor: number, command: readonly string[]): [string, string[]] {
  return ['taskset', ['-c', `${processor}`, ...AT_IDLE_PRIORITY, ...command]];
}

/**
 * Keeps the processors of a virtual machine from going to sleep. Its host gives a sleeping one to
 * others, and each thread that is woken there waits until it is back: that took a third of all time
 * under Java's small writes. Does nothing on real machines, and without `taskset` and `chrt`.
 */
export function keepAwake(isWanted = isVirtual()): Awake {
  const can = (processor: number) => spawnSync(...spinOn(processor, ['true'])).status === 0;
  const spinners = (isWanted ? allowedProcessors() : [])
    .filter(can)
    .map((processor) => spawn(...spinOn(processor, SPIN), { stdio: 'ignore' }));
  for (const spinner of spinners) spinner.unref();
  return {
    pids: spinners.flatMap(({ pid }) => pid ?? []),
    [Symbol.dispose]: () => {
      for (const spinner of spinners) spinner.kill('SIGKILL');
    },
  };
}

/** What a result says of it. */
export const AWAKE_TEXT = 'processors kept awake';
