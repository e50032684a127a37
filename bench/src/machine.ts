import { spawnSync } from 'node:child_process';
import { availableParallelism, cpus, totalmem } from 'node:os';
import { fileURLToPath } from 'node:url';

export const REPOSITORY = fileURLToPath(new URL('../../', import.meta.url));

/** What a result was measured on. */
export interface Machine {
  readonly node: string;
  readonly system: string;
  readonly processors: string;
  readonly memoryGibibytes: number;
  /** Undefined outside a Git repository. */
  readonly commit: string | undefined;
  readonly date: string;
}

function commit(): string | undefined {
  const { status, stdout } = spawnSync('git', ['describe', '--always', '--dirty'], {
    cwd: REPOSITORY,
    encoding: 'utf8',
  });
  return status === 0 ? stdout.trim() : undefined;
}

export function describeMachine(): Machine {
  return {
    node: process.version,
    system: `${process.platform} ${process.arch}`,
    processors: `${availableParallelism()} x ${cpus()[0]?.model ?? 'unknown'}`,
    memoryGibibytes: Math.round(totalmem() / 2 ** 30),
    commit: commit(),
    date: new Date().toISOString(),
  };
}
