import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

/** Inode of the socket whose local port on the loopback interface is `port`. */
function inodeOf(port: number): string | undefined {
  const wanted = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  for (const line of readFileSync('/proc/net/tcp', 'latin1').split('\n').slice(1)) {
    const fields = line.trim().split(/\s+/);
    if (fields[1]?.endsWith(wanted) === true && fields[9] !== '0') return fields[9];
  }
  return undefined;
}

function holds(pid: number, inode: string): boolean {
  try {
    const folder = `/proc/${pid}/fd`;
    return readdirSync(folder).some((fd) => {
      try {
        return readlinkSync(`${folder}/${fd}`) === `socket:[${inode}]`;
      } catch {
        // It was closed meanwhile.
        return false;
      }
    });
  } catch {
    // The process is gone.
    return false;
  }
}

/**
 * Which of the processes made the connection that comes from this port; undefined when none did, or
 * the system has no `/proc`. What travels is encrypted, so nothing in it tells.
 */
export function processOfConnection(port: number, pids: readonly number[]): number | undefined {
  if (process.platform !== 'linux') return undefined;
  const inode = inodeOf(port);
  return inode === undefined ? undefined : pids.find((pid) => holds(pid, inode));
}
