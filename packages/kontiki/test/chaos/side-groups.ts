import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '#src/common/errors.js';
import { createGroup, type RaftGroup } from '#src/protocol/group.js';
import { RaftGroupId } from '#src/protocol/ids.js';
import { createPeer } from '#src/protocol/peer.js';
import type { ProcessCluster } from '#src/testing/process/index.js';
import { decodeReply, encodeJson } from './key-value-machine.js';

const GROUPS = 2;
const PAUSE_MS = 50;
const REPLY_TIMEOUT_MS = 90_000;

/**
 * Creates further groups that prefer the first server as their leader. A leader adds a connection
 * only if several of its groups are busy.
 */
export async function addSideGroups(cluster: ProcessCluster): Promise<RaftGroup[]> {
  const peers = cluster.peers.map((peer, at) =>
    createPeer({ ...peer, priority: Number(at === 0) }),
  );
  const groups = Array.from({ length: GROUPS }, () =>
    createGroup(RaftGroupId.parse(randomUUID()), peers),
  );
  await using client = cluster.client();
  for (const group of groups) {
    await Promise.all(peers.map(({ id }) => client.groupManagement(id).add(group)));
  }
  return groups;
}

/** Counts up one key in each side group. Each write succeeds only on top of the one before. */
export class SideWriters {
  readonly #findings: string[] = [];
  readonly #ended: Promise<unknown>;
  #isOver = false;

  /** Starts writing. `key` must be new to the groups. */
  constructor(
    cluster: ProcessCluster,
    groups: readonly RaftGroup[],
    key: string,
    paddingBytes: number,
  ) {
    this.#ended = Promise.all(
      groups.map((group) =>
        this.#count(cluster, group, key, Buffer.alloc(paddingBytes, ' ')).catch((error) => {
          this.#findings.push(`side group ${group.groupId.uuid}: ${messageOf(error)}`);
        }),
      ),
    );
  }

  /** Waits for the last replies, and returns the writers' errors. */
  async stop(): Promise<string[]> {
    this.#isOver = true;
    await this.#ended;
    return this.#findings;
  }

  async #count(
    cluster: ProcessCluster,
    group: RaftGroup,
    key: string,
    padding: Uint8Array,
  ): Promise<void> {
    await using client = cluster.client({ group });
    for (let count = 0; !this.#isOver; count++) {
      const expected = count === 0 ? undefined : `${count - 1}`;
      const input = encodeJson({ kind: 'compareAndSet', key, expected, value: `${count}` });
      const signal = AbortSignal.timeout(REPLY_TIMEOUT_MS);
      const { message } = await client.io().send(Buffer.concat([input, padding]), { signal });
      if (decodeReply(message) !== true) {
        throw new Error(`write ${count} was applied twice, or the one before it was lost`);
      }
      await sleep(PAUSE_MS);
    }
  }
}
