import type { SimCluster } from '../sim-cluster.js';
import { check } from './violation.js';

function count(names: readonly string[]): string {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return [...counts].map(([name, times]) => `${times} ${name}`).join(', ');
}

/**
 * Lists what members are still waiting for. A removed server is exempt, because it never learns the
 * fate of its uncommitted entries.
 */
export function waitingIn({ voters }: SimCluster): string[] {
  return voters.flatMap(({ id, division }) =>
    Object.entries(division?.outstanding ?? {})
      .filter(([, size]) => size > 0)
      .map(([kind, size]) => `${id} keeps ${size} ${kind}`),
  );
}

/** Checks that all clients and servers have released their resources after closing (spec: I-23). */
export function checkNothingLeaks({ members, world }: SimCluster): void {
  const { loop, network } = world;
  const timers = loop.openTimers.map(({ process }) => `of ${process?.host}`);
  check(timers.length === 0, 'I-23', () => `timers are left: ${count(timers)}`);
  const { openStreams } = network;
  check(openStreams.length === 0, 'I-23', () => `streams are left: ${count(openStreams)}`);
  const { connectionCount } = network.dataStreams;
  check(connectionCount === 0, 'I-23', () => `${connectionCount} data stream connections are left`);
  for (const { id, disk } of members) {
    const files = [...disk.open.values()].filter(({ process }) => !process.isEnded);
    check(files.length === 0, 'I-23', () => {
      return `${id} left files open: ${count(files.map(({ path }) => path))}`;
    });
    const locks = [...disk.locks].filter(([, holder]) => !holder.isEnded);
    check(locks.length === 0, 'I-23', () => `${id} left ${locks.map(([path]) => path)} locked`);
  }
}
