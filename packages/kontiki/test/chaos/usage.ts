import type { RaftPeerId } from '#src/protocol/ids.js';
import type { ProcessState } from './key-value-machine.js';

type States = ReadonlyMap<RaftPeerId, ProcessState>;

/** The number of parts that a process needs to warm up. */
const SETTLED_PARTS = 15;
const GROWTH_MAX = 1.1;
const HANDLES_MAX_MORE = 5;

function meanHeap(states: States): number {
  const all = [...states.values()].map(({ heapBytes }) => heapBytes);
  return all.reduce((sum, bytes) => sum + bytes, 0) / all.length;
}

function mostHandles(states: States): number {
  return Math.max(...[...states.values()].map(({ fileDescriptors }) => fileDescriptors));
}

/**
 * Reports leaks, given the servers' states after each part: memory after garbage collection that
 * grew by more than a tenth, or more open files. Reports nothing for a short run.
 */
export function checkUsage(parts: readonly States[]): string[] {
  const settled = parts[SETTLED_PARTS - 1];
  const last = parts.at(-1);
  if (settled === undefined || last === undefined || parts.length < 2 * SETTLED_PARTS) return [];
  const complaints: string[] = [];
  const growth = meanHeap(last) / meanHeap(settled);
  if (growth > GROWTH_MAX) {
    complaints.push(`the memory of a server grew by ${((growth - 1) * 100).toFixed(0)} %`);
  }
  const [before, after] = [mostHandles(settled), mostHandles(last)];
  if (after > before + HANDLES_MAX_MORE) {
    complaints.push(`open files of a server: ${before}, later ${after}`);
  }
  return complaints;
}
