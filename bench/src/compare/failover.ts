import { ProcessCluster } from 'kontiki/testing';
import { waitUntilApplied } from '../run.js';
import { ECHO_MACHINE, prepareWrites } from '../workloads/writes.js';

const WRITES_BEFORE_KILL = 50;
const WRITES_AFTER_KILL = 5;
const VALUE_BYTES = 128;
const WRITE_TIMEOUT_MS = 60_000;

/**
 * Writes one value at a time, calls `kill` on the way, and continues until a few writes after it
 * has finished. Returns the longest of those writes, in milliseconds.
 */
export async function longestWriteMs(
  write: () => Promise<unknown>,
  kill: () => Promise<unknown>,
  nowMs: () => number = () => performance.now(),
): Promise<number> {
  for (let i = 0; i < WRITES_BEFORE_KILL; i++) await write();
  let remaining = Number.POSITIVE_INFINITY;
  let longestMs = 0;
  const keepWriting = async () => {
    for (; remaining > 0; remaining--) {
      const startMs = nowMs();
      await write();
      longestMs = Math.max(longestMs, nowMs() - startMs);
    }
  };
  const stopSoon = () => {
    remaining = WRITES_AFTER_KILL;
  };
  await Promise.all([keepWriting(), kill().finally(stopSoon)]);
  return longestMs;
}

/**
 * Kills the leader `kills` times while a client writes. Each killed server is restarted and catches
 * up before the next kill. Returns the outages that the client saw, in milliseconds.
 */
export async function measureFailovers(parentDirectory: string, kills: number): Promise<number[]> {
  await using cluster = await ProcessCluster.start({
    stateMachine: ECHO_MACHINE,
    tls: true,
    parentDirectory,
  });
  await using client = cluster.client();
  const writes = prepareWrites(client, VALUE_BYTES, WRITE_TIMEOUT_MS);
  const outages: number[] = [];
  let total = 0;
  const write = () => writes.send(total++);
  while (outages.length < kills) {
    const leader = await waitUntilApplied(cluster, client);
    outages.push(await longestWriteMs(write, () => cluster.killServer(leader)));
    await cluster.startServer(leader);
  }
  await waitUntilApplied(cluster, client);
  await writes.check(cluster, total);
  return outages;
}
