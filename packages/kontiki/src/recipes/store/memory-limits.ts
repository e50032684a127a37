import { constants } from 'node:buffer';
import { getHeapStatistics } from 'node:v8';
import { machineMeans } from '../../runtime/index.js';

const MIB = 1 << 20;
/** The heap that a server needs besides its store. */
const SERVER_HEAP_BYTES = 32 * MIB;

/** How much of this process's memory one store may use. */
export interface MemoryLimits {
  /** The default quota. */
  readonly bytes: number;
  /** The part of the items that is on the JavaScript heap, whatever the quota. */
  readonly heapBytes: number;
  readonly historyBytes: number;
  readonly watchSetBytes: number;
}

/** The size of the old generation. V8 reports it only together with the young one. */
function oldGenerationBytes(): number {
  const { NODE_OPTIONS: options = '' } = process.env;
  const flags = [options, ...process.execArgv].join(' ');
  const given = [...flags.matchAll(/max[-_]old[-_]space[-_]size[= ](\d+)/g)].at(-1)?.[1];
  const limit = getHeapStatistics().heap_size_limit;
  return Math.min(limit, Number(given ?? 0) * MIB || 0.9 * limit);
}

let limits: MemoryLimits | undefined;

export function memoryLimits(): MemoryLimits {
  if (limits !== undefined) return limits;
  const heap = oldGenerationBytes();
  limits = {
    // A snapshot must fit into one buffer for a subclass that overrides `restore`.
    bytes: Math.floor(Math.min(machineMeans().memoryBytes / 2, constants.MAX_LENGTH * 0.85)),
    // Less than half, because a follower holds two states while it loads its leader's snapshot.
    heapBytes: Math.floor(Math.max(heap - SERVER_HEAP_BYTES, heap / 4) * 0.4),
    historyBytes: Math.floor(Math.min(16 * MIB, heap / 16)),
    watchSetBytes: Math.floor(heap / 16),
  };
  return limits;
}
