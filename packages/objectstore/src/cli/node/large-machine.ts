import type { Means } from 'kontiki/internal';

interface Flags {
  readonly peers?: readonly string[] | undefined;
  readonly join?: readonly string[] | undefined;
  readonly ozone?: boolean | undefined;
}

/** On a smaller machine the threads would cost more CPU time and memory than they free. */
const CORES = 8;
const MEMORY_BYTES = 7.5 * 1024 ** 3;
/** Nodes that reach each other there share the machine, as those of a test do. */
const LOOPBACK = /^(127\.|localhost\b|\[::1\])/;

const PORT_THREADS = 2;

/**
 * The default of `datanode.portThreads`. A node without peers and without Ozone's clients has no
 * bytes on those ports.
 */
export function portThreadsFor(
  { peers = [], join = [], ozone }: Flags,
  { cores, memoryBytes }: Means,
): number {
  const isReached = ozone === true || [...peers, ...join].some((one) => !LOOPBACK.test(one));
  return isReached && cores >= CORES && memoryBytes >= MEMORY_BYTES ? PORT_THREADS : 0;
}
