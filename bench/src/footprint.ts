import { readProcessUsage } from 'kontiki/testing';
import { threadSecondsOf } from './compare/server-usage.js';

export interface Footprint {
  readonly threads: number;
  readonly megabytes: number;
}

/** The threads and the resident memory of a server. */
export function footprintOf(pid = -1): Footprint {
  const memoryBytes = readProcessUsage(pid)?.memoryBytes;
  if (memoryBytes === undefined) throw new Error(`cannot read /proc/${pid}: the server has exited`);
  return { threads: threadSecondsOf(pid).size, megabytes: memoryBytes / 1e6 };
}
