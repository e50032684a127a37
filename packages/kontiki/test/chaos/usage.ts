import type { RaftPeerId } from '#src/protocol/ids.js';
import type { ProcessState } from './key-value-machine.js';

type States = ReadonlyMap<RaftPeerId, ProcessState>;

/** Before this many parts a process has not seen all of its work. */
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
 * What grew over a run, given the states of the servers after each part: memory after a collection
 * by more than a tenth, or open files. A short run says nothing.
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
