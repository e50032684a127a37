import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RaftClient } from '../../client/index.js';
import { getCounter } from '../../examples/counter/index.js';
import type { WrittenFile } from '../../examples/filestore/index.js';
import { TimeoutIOException } from '../../protocol/exceptions.js';
import type { RaftGroupId } from '../../protocol/ids.js';
import { join } from '../../storage/paths.js';
import { CliError } from '../cli-error.js';
import type { Cluster } from './cluster.js';

const POLL_MS = 50;

/** The applied index of one group on each server; -1 if a server reports none. */
async function appliedIndices(client: RaftClient, cluster: Cluster): Promise<number[]> {
  return Promise.all(
    cluster.servers.map(async ({ id }) => {
      try {
        const info = await client.groupManagement(id).info(client.groupId);
        return info.logInfo.applied?.index ?? -1;
      } catch (error) {
        // On a busy machine, a server that catches up may reply late. The demo has a deadline.
        if (error instanceof TimeoutIOException) return -1;
        throw error;
      }
    }),
  );
}

/** Waits until all servers have the same applied index, and returns it. */
export async function untilAgreed(client: RaftClient, cluster: Cluster): Promise<number> {
  let last = '';
  for (;;) {
    const indices = await appliedIndices(client, cluster);
    const text = indices.join(',');
    const [first = -1] = indices;
    // Two identical polls in a row mean that nothing is in flight.
    if (first >= 0 && indices.every((index) => index === first) && text === last) return first;
    last = text;
    await sleep(POLL_MS);
  }
}

/** Checks that the counter is `expected` on every server. */
export async function checkCounters(
  client: RaftClient,
  cluster: Cluster,
  expected: number,
): Promise<void> {
  for (const { id } of cluster.servers) {
    const value = await getCounter(client, id);
    if (value !== expected) {
      throw new CliError(
        `the counter of ${id} is ${value}, but ${expected} writes were acknowledged`,
      );
    }
  }
}

async function hashOf(path: string): Promise<string> {
  const hash = createHash('sha256');
  await pipeline(createReadStream(path, { highWaterMark: 1 << 20 }), hash);
  return hash.digest('hex');
}

/** Checks that the data files on every server's disk have the SHA-256 of the written data. */
export async function checkFiles(
  groupId: RaftGroupId,
  cluster: Cluster,
  files: readonly WrittenFile[],
): Promise<void> {
  for (const { id } of cluster.servers) {
    const directory = join(cluster.storageOf(id), groupId.uuid, 'sm', 'files');
    const names = await readdir(directory);
    for (const { path, sha256 } of files) {
      const prefix = `${encodeURIComponent(path)}@`;
      const found = names.filter((name) => name.startsWith(prefix));
      if (found.length !== 1 || found[0] === undefined) {
        throw new CliError(`${id} has ${found.length} data files of ${path}`);
      }
      if ((await hashOf(join(directory, found[0]))) !== sha256) {
        throw new CliError(`SHA-256 of ${path} differs on the disk of ${id}`);
      }
    }
  }
}
