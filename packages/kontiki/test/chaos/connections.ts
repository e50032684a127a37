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
        // The descriptor was closed in the meantime.
        return false;
      }
    });
  } catch {
    // The process is gone.
    return false;
  }
}

/**
 * Finds which process opened the connection from this port; undefined if none did or there is no
 * `/proc`. The traffic is encrypted, so it cannot identify the sender.
 */
export function processOfConnection(port: number, pids: readonly number[]): number | undefined {
  if (process.platform !== 'linux') return undefined;
  const inode = inodeOf(port);
  return inode === undefined ? undefined : pids.find((pid) => holds(pid, inode));
}
