import { spawn, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';

/** Arguments of `chrt`: run only while nothing else wants the CPU. */
const IDLE_PRIORITY = ['--idle', '0'];
/** Exits by itself if the benchmark is killed. */
const SPIN = ['sh', '-c', 'while kill -0 "$PPID"; do :; done'];

function isVirtualMachine(): boolean {
  const path = '/proc/cpuinfo';
  return existsSync(path) && /^flags.* hypervisor\b/m.test(readFileSync(path, 'latin1'));
}

/**
 * Keeps the CPUs of a virtual machine from sleeping. The host gives a sleeping CPU to other guests,
 * and a thread that wakes up on it has to wait, which penalizes systems with many thread hand-offs,
 * such as Ratis. Does nothing on physical machines, or without `chrt`.
 */
export function keepCpusAwake(): Disposable {
  const isUseful = isVirtualMachine() && spawnSync('chrt', [...IDLE_PRIORITY, 'true']).status === 0;
  const spinners = Array.from({ length: isUseful ? availableParallelism() : 0 }, () =>
    spawn('chrt', [...IDLE_PRIORITY, ...SPIN], { stdio: 'ignore' }),
  );
  for (const spinner of spinners) spinner.unref();
  return {
    [Symbol.dispose]: () => {
      for (const spinner of spinners) spinner.kill('SIGKILL');
    },
  };
}
