import { totalmem } from 'node:os';

/** The memory limit of this process in bytes: the machine's memory, or its container's limit. */
export function memoryBytes(): number {
  known ??= readMemory();
  return known;
}

/** Cached, because it is read from system files. */
let known: number | undefined;

function readMemory(): number {
  const constrained = process.constrainedMemory();
  return constrained > 0 ? Math.min(constrained, totalmem()) : totalmem();
}
