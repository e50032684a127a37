import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { LabClient } from './clients.js';
import type { MemberKind, ProcessMember } from './members.js';
import { MixedCluster } from './mixed-cluster.js';

/** Each kind leads followers of all kinds. */
const KINDS: readonly MemberKind[] = ['kontiki', 'java', 'java-3.2.1', 'kontiki', 'java'];
const LEADERS = ['m0', 'm1', 'm2'];
const MEMBERS = ['m0', 'm1', 'm2', 'm3', 'm4'];
/** Longer than any follower waits for its leader. */
const SILENCE_MS = 5_000;
const ATTEMPTS = 5;

describe(`a group of ${KINDS.join(', ')} with leader leases`, () => {
  let cluster: MixedCluster;
  let client: LabClient;
  let count = 0;

  before(async () => {
    cluster = await MixedCluster.start({
      kinds: KINDS,
      ownProcesses: true,
      properties: { 'raft.server.read.leader.lease.enabled': 'true' },
    });
    client = await cluster.client('kontiki');
  });

  after(() => cluster.close());

  async function increment(): Promise<string> {
    const reply = await client.call('send', { text: 'INCREMENT' });
    assert.equal(reply.text, String(++count));
    return reply.server;
  }

  for (const leader of LEADERS) {
    const kind = KINDS[LEADERS.indexOf(leader)] ?? 'kontiki';

    it(`a ${kind} leader is followed by all kinds; each serves reads`, async () => {
      await cluster.waitForLeaderOf(kind, leader);
      await increment();
      for (const server of MEMBERS) {
        assert.equal((await client.call('read', { text: 'GET', server })).text, String(count));
      }
      const { index } = await client.call('send', { text: 'DATA:beside the log' });
      assert.ok((await client.call('watch', { index, level: 'ALL_COMMITTED' })).index >= index);
      await cluster.waitForAgreement();
    });

    it(`a ${kind} leader waits for no slow follower, and none of them deposes it`, async () => {
      await cluster.waitForLeaderOf(kind, leader);
      const slow = MEMBERS.filter((id) => id !== leader).slice(0, 2);
      // On a busy machine another member may have started an election meanwhile.
      for (let attempt = 1; ; attempt++) {
        const { term } = await cluster.waitForAgreement();
        const frozen = slow.map((id) => (cluster.member(id) as ProcessMember).freeze(SILENCE_MS));
        await increment();
        await client.sendMany('y'.repeat(1000), 100);
        await Promise.all(frozen);
        // With pre-vote, the followers' attempts do not change the term.
        if ((await cluster.waitForAgreement()).term === term) break;
        assert.ok(attempt < ATTEMPTS, 'there was an election each time');
      }
    });

    it(`a ${kind} leader comes to lead by its priority`, async () => {
      const leadsWith = async (preferred?: string) => {
        const peers = cluster.peersText(MEMBERS, preferred);
        assert.ok((await client.call('setConfiguration', { peers })).success);
        await cluster.waitFor(`${leader}`, (infos) => infos.get(leader)?.ready || undefined);
      };
      const next = MEMBERS.find((id) => id !== leader) ?? '';
      await cluster.waitForLeaderOf(cluster.member(next).kind, next);
      await leadsWith(leader);
      await increment();
      // Nobody else could lead with it.
      await leadsWith();
    });
  }

  it('members whose elections are paused do not follow a leader that died', async () => {
    const leader = await cluster.waitForLeaderOf('java-3.2.1', 'm2');
    const paused = ['m0', 'm1'];
    for (const server of paused) await client.call('pauseElection', { server });
    await cluster.member(leader).kill();
    assert.ok(!paused.includes(await cluster.waitForLeader()));
    await increment();
    for (const server of paused) await client.call('resumeElection', { server });
    await cluster.member(leader).start();
    await cluster.waitForAgreement();
  });
});
