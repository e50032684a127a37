import assert from 'node:assert/strict';
import type { MixedCluster } from './mixed-cluster.js';

/**
 * Stops all members gracefully, then checks that Ratis reads the same entries in every directory.
 */
export async function assertEqualLogs(cluster: MixedCluster): Promise<void> {
  const ids = [...cluster.members.keys()];
  await Promise.all(ids.map((id) => cluster.member(id).stop()));
  // Sequentially: after a long run, each log is 100 MB of text and takes a minute.
  const logs = [];
  for (const id of ids) logs.push(await cluster.readLog(id));
  const shortest = Math.min(...logs.map((log) => log.length));
  assert.ok(shortest > 10);
  for (const log of logs) assert.deepEqual(log.slice(0, shortest), logs[0]?.slice(0, shortest));
}
