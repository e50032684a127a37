import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

const CHECK_MS = 500;

interface Ancestor {
  readonly parentId: number;
  readonly command: string;
}

/** Undefined if the process is gone, or the system does not tell. */
function describe(id: number): Ancestor | undefined {
  if (process.platform !== 'linux') {
    const { stdout } = spawnSync('ps', ['-o', 'ppid=,command=', '-p', `${id}`], {
      encoding: 'utf8',
    });
    const [, parentId, command] = /^\s*(\d+)\s+(.*)/.exec(stdout ?? '') ?? [];
    return command === undefined ? undefined : { parentId: Number(parentId), command };
  }
  try {
    const [, parentId] = /^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${id}/status`, 'latin1')) ?? [];
    const command = readFileSync(`/proc/${id}/cmdline`, 'latin1').replaceAll('\0', ' ');
    return { parentId: Number(parentId), command };
  } catch {
    return undefined; // the process has exited meanwhile
  }
}

const isNpx = (one: Ancestor | undefined) => one?.command.startsWith('npm exec') === true;

/**
 * Calls `onGone` when the `npx` that runs this command has ended. npx starts it through a shell
 * that passes on no signal, so killing npx would leave a server behind, with its port and lock. A
 * server that any other program started is left alone, even if npx runs that program. Returns a
 * function that stops watching.
 */
export function watchNpx(onGone: () => void): () => void {
  const parentId = process.ppid;
  const parent = process.env['npm_command'] === 'exec' ? describe(parentId) : undefined;
  const isShell = parent !== undefined && /^\S*sh -c /.test(parent.command);
  const isThroughShell = isShell && isNpx(describe(parent.parentId));
  if (!isThroughShell && !isNpx(parent)) return () => undefined;
  const timer = setInterval(() => {
    // An orphan gets a new parent. A failed look-up, for lack of descriptors, proves nothing.
    const grandparentId = isThroughShell ? describe(parentId)?.parentId : undefined;
    const isShellOrphaned = grandparentId !== undefined && grandparentId !== parent?.parentId;
    if (process.ppid === parentId && !isShellOrphaned) return;
    clearInterval(timer);
    onGone();
  }, CHECK_MS).unref();
  return () => clearInterval(timer);
}
