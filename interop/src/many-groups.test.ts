import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  AlreadyExistsException,
  createGroup,
  RaftClient,
  RaftGroupId,
  type RaftPeer,
  RaftPeerRole,
  TimeoutIOException,
} from 'kontiki';
import type { MemberKind } from './members.js';
import { MixedCluster } from './mixed-cluster.js';

const GROUPS = 200;
const AT_ONCE = 20;
const WAIT_MS = 240_000;
/** Without heartbeats every follower would ask for votes in that time. */
const QUIET_MS = 8_000;

const SLOW = {
  'raft.server.rpc.timeout.min': '5s',
  'raft.server.rpc.timeout.max': '7s',
  'raft.server.log.preallocated.size': '4KB',
  // By default, a Ratis server allocates an 8 MB buffer for each group.
  'raft.server.log.write.buffer.size': '64KB',
  'raft.server.log.appender.buffer.byte-limit': '32KB',
};

interface GroupState {
  readonly leader: string;
  readonly term: number;
}

async function inBatches<T>(items: readonly T[], action: (item: T) => Promise<unknown>) {
  for (let at = 0; at < items.length; at += AT_ONCE) {
    await Promise.all(items.slice(at, at + AT_ONCE).map(action));
  }
}

/** Ignores the error of a retry that reached a slow server after it had added the group. */
function unlessThere(error: unknown): void {
  if (!(error instanceof AlreadyExistsException)) throw error;
}

/** A server under many concurrent requests may time out; its state is then still unknown. */
function unlessLate(error: unknown): undefined {
  if (!(error instanceof TimeoutIOException)) throw error;
}

/** Many groups on the members of a cluster. */
class Groups {
  readonly ids = Array.from({ length: GROUPS }, () => RaftGroupId.parse(randomUUID()));
  readonly #cluster: MixedCluster;
  readonly #peers: readonly RaftPeer[];
  readonly #client: RaftClient;

  constructor(cluster: MixedCluster, client: RaftClient) {
    this.#cluster = cluster;
    this.#peers = cluster.group.peers;
    this.#client = client;
  }

  addAll(): Promise<void> {
    return inBatches(this.ids, async (id) => {
      const group = createGroup(id, this.#peers);
      for (const { id: server } of this.#peers) {
        await this.#client.groupManagement(server).add(group).catch(unlessThere);
      }
    });
  }

  /** Undefined unless the running members agree on the leader. */
  async #stateOf(id: RaftGroupId): Promise<GroupState | undefined> {
    const answers = await Promise.all(
      this.#cluster.running.map((server) =>
        this.#client.groupManagement(server).info(id).catch(unlessLate),
      ),
    );
    const infos = answers.filter((info) => info !== undefined);
    if (infos.length < answers.length) return undefined;
    const leaders = infos.filter(({ role }) => role.role === RaftPeerRole.LEADER);
    const [leader] = leaders;
    if (leader === undefined || leaders.length > 1) return undefined;
    const leaderId = leader.role.self.id;
    const followed = infos.every(
      (info) => info === leader || info.role.followerInfo?.leader.peer?.id === leaderId,
    );
    const term = leader.role.leaderInfo?.term ?? 0;
    return followed ? { leader: leaderId, term } : undefined;
  }

  async states(): Promise<ReadonlyMap<string, GroupState | undefined>> {
    const states = new Map<string, GroupState | undefined>();
    await inBatches(this.ids, async (id) => states.set(id.uuid, await this.#stateOf(id)));
    return states;
  }

  /** Waits until every group has a leader that all members follow. */
  async settled(): Promise<ReadonlyMap<string, GroupState>> {
    const untilMs = performance.now() + WAIT_MS;
    for (;;) {
      const states = await this.states();
      const missing = [...states.values()].filter((state) => state === undefined).length;
      if (missing === 0) return states as ReadonlyMap<string, GroupState>;
      if (performance.now() > untilMs) throw new Error(`${missing} groups have no leader`);
      await sleep(500);
    }
  }

  /** Waits until no group has had an election for longer than the election timeout. */
  async calm(): Promise<ReadonlyMap<string, GroupState>> {
    const untilMs = performance.now() + WAIT_MS;
    for (;;) {
      const before = await this.settled();
      await sleep(QUIET_MS);
      const after = await this.settled();
      const changed = [...after].filter(([id, { term }]) => term !== before.get(id)?.term).length;
      if (changed === 0) return after;
      if (performance.now() > untilMs) throw new Error(`${changed} groups still hold elections`);
    }
  }
}

for (const kinds of [
  ['kontiki', 'java', 'kontiki'],
  ['java', 'kontiki', 'java'],
] as readonly (readonly MemberKind[])[]) {
  describe(`${GROUPS} groups of ${kinds.join(', ')}`, () => {
    it('are led, idle without elections, and are led again when a member dies', async () => {
      await using cluster = await MixedCluster.start({
        kinds,
        ownProcesses: true,
        properties: SLOW,
      });
      await cluster.waitForLeader();
      await using client = RaftClient.create({
        group: cluster.group,
        // A Java server with many groups is slow after its start.
        options: { 'raft.client.rpc.request.timeout': '20s' },
      });
      const groups = new Groups(cluster, client);
      await groups.addAll();
      const first = await groups.calm();
      const led = new Set([...first.values()].map(({ leader }) => cluster.member(leader).kind));
      assert.deepEqual([...led].sort(), ['java', 'kontiki'], 'both kinds lead some');
      await cluster.member('m0').kill();
      const second = await groups.settled();
      for (const { leader } of second.values()) assert.notEqual(leader, 'm0');
      await cluster.member('m0').start();
      await groups.calm();
    });
  });
}
