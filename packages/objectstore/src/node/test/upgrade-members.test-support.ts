/** Calls the nodes of a cluster below `ObjectStore`, and compares the members of its OM. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { eventually } from 'kontiki/testing';
import { ClusterClient, discoverCluster } from '../../client/cluster-client.js';
import { transferSettingsOf } from '../../client/settings.js';
import type { CopyPage } from '../../db/copy.js';
import { RESULTS } from '../../db/executor.js';
import { APPLIED } from '../../db/positions.js';
import { decodeRecord } from '../../db/records.js';
import { Connections } from '../../rpc/control/connections.js';
import { WAIT_MS } from './cluster.test-support.js';

/** `first` is the member of the OM that the client asks first. */
export async function clientOf(first: string) {
  const common = { tls: undefined, runtime: nodeRuntime(), logger: NULL_LOGGER };
  const connections = new Connections(common);
  const found = await discoverCluster(connections, [first], { timeoutMs: WAIT_MS });
  const cluster = { ...found, om: [first, ...found.om.filter((one) => one !== first)] };
  const settings = transferSettingsOf(undefined);
  const client = new ClusterClient({ ...common, connections, cluster, settings });
  return Object.assign(client, {
    async [Symbol.asyncDispose]() {
      await client.close();
      await connections.close();
    },
  });
}

/** Release 0.1.0 has no digests, but it serves copies of its database. */
async function rowsOf({ connections, clusterId }: ClusterClient, address: string) {
  const args = { copyId: randomUUID() };
  const send = (method: string) =>
    connections.send(address, { clusterId, service: 'om', method, requestId: '-', args }, WAIT_MS);
  const rows: Record<string, unknown> = {};
  await send('startCopy');
  for (;;) {
    const page = (await send('continueCopy')) as CopyPage;
    if (page.length === 0) return rows;
    for (const [key, record] of page) {
      // Members write or drop these rows at different moments.
      if (key.startsWith(RESULTS.prefix) || key.startsWith('_flush/')) continue;
      rows[key] = decodeRecord(key, record, address);
    }
  }
}

/** Asserts that all members have the same rows at one position of the log. Nobody may write. */
export async function assertMembersAgree(addresses: readonly string[]): Promise<void> {
  await using client = await clientOf(addresses[0]!);
  const [first, ...others] = await eventually(
    'all members of the OM are at one position',
    async () => {
      const all = await Promise.all(addresses.map((address) => rowsOf(client, address)));
      const positions = all.map((rows) => rows[APPLIED.prefix]);
      return positions.every((one) => one && isDeepStrictEqual(one, positions[0])) && all;
    },
    WAIT_MS,
  );
  for (const rows of others) assert.deepEqual(rows, first);
}
