import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import type { LabClient } from './clients.js';
import type { MemberKind } from './members.js';
import { MixedCluster } from './mixed-cluster.js';
import { PeerCallError } from './peer-error.js';
import { recordsOf, Writer, type WriterOptions } from './writer.js';

const KINDS = ['java', 'kontiki'] as const;
const CHANGE_MS = 20_000;

const PURGING = {
  'raft.server.log.segment.size.max': '4KB',
  'raft.server.log.preallocated.size': '4KB',
  'raft.server.log.purge.upto.snapshot.index': 'true',
  'raft.server.log.purge.gap': '1',
};

function otherThan(kind: MemberKind): MemberKind {
  return kind === 'java' ? 'kontiki' : 'java';
}

async function setMembers(
  cluster: MixedCluster,
  client: LabClient,
  ids: readonly string[],
  listeners: readonly string[] = [],
): Promise<void> {
  const reply = await client.call('setConfiguration', {
    peers: cluster.peersText(ids),
    listeners: cluster.peersText(listeners),
  });
  assert.equal(reply.success, true);
}

async function transfer(client: LabClient, server: string): Promise<void> {
  const reply = await client.call('transfer', { server, timeoutMs: CHANGE_MS });
  assert.equal(reply.success, true);
}

const HAND_OVERS = 10;

/**
 * Transfers leadership. On a busy machine the target may lag too far at first, or the old leader
 * may win again.
 */
async function handOver(
  cluster: MixedCluster,
  client: LabClient,
  leaving: string,
  to: string,
): Promise<void> {
  for (let attempt = 1; (await cluster.waitForLeader()) === leaving; attempt++) {
    try {
      await transfer(client, to);
    } catch (error) {
      const isRefusal = error instanceof PeerCallError && error.type.startsWith('TransferLeader');
      if (!isRefusal || attempt === HAND_OVERS) throw error;
    }
  }
}

/** Both kinds of client write while members change; nothing may be lost or repeated. */
class Load {
  readonly #writers: readonly Writer[];

  private constructor(writers: readonly Writer[]) {
    this.#writers = writers;
  }

  static async start(cluster: MixedCluster, options?: WriterOptions): Promise<Load> {
    return new Load([
      new Writer(await cluster.client('kontiki'), 'k', options),
      new Writer(await cluster.client('java'), 'j', options),
    ]);
  }

  /** Waits until each client has written again. */
  async progress(): Promise<void> {
    await Promise.all(this.#writers.map((writer) => writer.progress()));
  }

  async stopAndCheck(cluster: MixedCluster): Promise<void> {
    for (const writer of this.#writers) await writer.stop();
    const { records } = await cluster.waitForAgreement();
    for (const [i, name] of ['k', 'j'].entries()) {
      const own = recordsOf(records, name);
      assert.ok(own.length > 20);
      assert.deepEqual(own, this.#writers[i]?.acknowledged);
    }
  }
}

for (const kind of KINDS) {
  const other = otherThan(kind);

  describe(`with a ${kind} leader and members of both kinds`, () => {
    it('leadership goes to the other kind and back, as both kinds of client ask', async () => {
      await using cluster = await MixedCluster.start({
        kinds: [kind, other, other],
        favoured: kind,
        ownProcesses: true,
      });
      assert.equal(await cluster.waitForLeaderOf(kind), 'm0');
      let written = 0;
      for (const clientKind of KINDS) {
        const client = await cluster.client(clientKind);
        for (const server of ['m1', 'm0', 'm2', 'm0']) {
          await transfer(client, server);
          assert.equal(await cluster.waitForLeader(), server);
          await client.sendMany(`${server}-`, 10);
          written += 10;
        }
      }
      assert.equal((await cluster.waitForAgreement()).records.length, written);
    });

    it('members of both kinds come and go under load, the leader among them', async () => {
      await using cluster = await MixedCluster.start({
        kinds: [kind, 'java', 'kontiki'],
        newcomers: ['java', 'kontiki'],
        favoured: kind,
        ownProcesses: true,
      });
      const leader = await cluster.waitForLeaderOf(kind);
      const load = await Load.start(cluster);
      const client = await cluster.client(other);
      await cluster.startNewcomer('n0');
      await cluster.startNewcomer('n1');
      await setMembers(cluster, client, ['m0', 'm1', 'm2', 'n0', 'n1']);
      await cluster.waitForLeader();
      const staying = ['m0', 'm1', 'm2', 'n0', 'n1'].filter((id) => id !== leader);
      await setMembers(cluster, client, staying);
      await cluster.retire(leader);
      await cluster.waitForLeader();
      await load.stopAndCheck(cluster);
    });

    it('a listener of the other kind follows, becomes a voter, and listens again', async () => {
      await using cluster = await MixedCluster.start({
        kinds: [kind, kind, other],
        newcomers: [other],
        favoured: kind,
        ownProcesses: true,
      });
      const leader = await cluster.waitForLeaderOf(kind);
      const role = (wanted: string) =>
        cluster.waitFor(`n0 as ${wanted}`, (infos) => {
          const n0 = infos.get('n0');
          return (n0?.role === wanted && n0.leader === leader) || undefined;
        });
      // H-6: a Ratis server keeps the follower role, but its vote is not requested.
      const listening = other === 'java' ? 'FOLLOWER' : 'LISTENER';
      const client = await cluster.client(other);
      await client.sendMany('before', 50);
      await cluster.startNewcomer('n0');
      await setMembers(cluster, client, ['m0', 'm1', 'm2'], ['n0']);
      await client.sendMany('listening', 50);
      assert.equal((await cluster.waitForAgreement()).records.length, 100);
      await role(listening);
      await setMembers(cluster, client, ['m0', 'm1', 'm2', 'n0']);
      await client.sendMany('voting', 50);
      await role('FOLLOWER');
      await setMembers(cluster, client, ['m0', 'm1', 'm2'], ['n0']);
      await client.sendMany('listening again', 50);
      await role(listening);
      assert.equal((await cluster.waitForAgreement()).records.length, 200);
    });

    for (const mode of ['in pieces', 'by notice'] as const) {
      it(`a new member of the other kind gets its snapshot ${mode}, and can lead`, async () => {
        await using cluster = await MixedCluster.start({
          kinds: [kind, kind, other],
          newcomers: [other],
          favoured: kind,
          ownProcesses: true,
          properties: {
            ...PURGING,
            'raft.server.log.appender.install.snapshot.enabled': String(mode === 'in pieces'),
          },
        });
        const leader = await cluster.waitForLeaderOf(kind);
        const client = await cluster.client(kind);
        await client.sendMany('before', 400);
        await client.call('snapshot', { server: leader });
        await client.sendMany('between', 50);
        await cluster.startNewcomer('n0');
        await setMembers(cluster, client, ['m0', 'm1', 'm2', 'n0']);
        await client.sendMany('after', 10);
        const { records } = await cluster.waitForAgreement();
        assert.equal(records.length, 460);
        const snapshot = (await cluster.infos()).get('n0')?.snapshot ?? -1;
        assert.ok(snapshot > 300, `the newcomer's snapshot ends at ${snapshot}`);
        // All files arrive in chunks; after a notification, the state machine fetches only one.
        const { directory, group } = cluster;
        const files = readdirSync(join(directory, 'n0', group.groupId.uuid, 'sm'));
        assert.equal(
          files.some((name) => name.startsWith('summary.')),
          mode === 'in pieces',
        );
        await transfer(client, 'n0');
        assert.equal(await cluster.waitForLeader(), 'n0');
        await client.sendMany('last', 10);
        assert.equal((await cluster.waitForAgreement()).records.length, 470);
      });
    }
  });
}

describe('a rolling replacement', () => {
  for (const from of KINDS) {
    const to = otherThan(from);
    it(`of a ${from} group by ${to} servers under load loses nothing`, async () => {
      await using cluster = await MixedCluster.start({
        kinds: [from, from, from],
        newcomers: [to, to, to],
        ownProcesses: true,
      });
      await cluster.waitForLeader();
      const load = await Load.start(cluster, { transfers: true });
      const client = await cluster.client('java');
      let members = ['m0', 'm1', 'm2'];
      for (let i = 0; i < 3; i++) {
        const [leaving, joining] = [`m${i}`, `n${i}`];
        await cluster.startNewcomer(joining);
        members = [...members, joining];
        await setMembers(cluster, client, members);
        // A Ratis client learns of new members from a former leader, but not from a removed Ratis
        // server, so the leader transfers leadership before it is removed.
        await handOver(cluster, client, leaving, joining);
        await load.progress();
        members = members.filter((id) => id !== leaving);
        await setMembers(cluster, client, members);
        await load.progress();
        await cluster.retire(leaving);
        await cluster.waitForLeader();
      }
      assert.deepEqual([...cluster.members.keys()], ['n0', 'n1', 'n2']);
      await load.stopAndCheck(cluster);
    });
  }
});
