import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { assertEqualLogs } from './equal-logs.js';
import type { MemberKind } from './members.js';
import { MixedCluster } from './mixed-cluster.js';
import { recordsOf, Writer } from './writer.js';

interface Mixture {
  readonly kinds: readonly MemberKind[];
  /** The kind of which the group has only one member. */
  readonly single: MemberKind;
  readonly tls: boolean;
}

async function killLeaders({ kinds, single, tls }: Mixture): Promise<void> {
  await using cluster = await MixedCluster.start({
    kinds,
    tls,
    favoured: single,
    ownProcesses: true,
  });
  const led = new Set<MemberKind>();
  let leader = await cluster.waitForLeader();
  const writers = [
    new Writer(await cluster.client('kontiki'), 'k'),
    new Writer(await cluster.client('java'), 'j'),
  ];
  const progress = () => Promise.all(writers.map((writer) => writer.progress()));
  for (let round = 0; round < 6 || (led.size < 2 && round < 20); round++) {
    led.add(cluster.member(leader).kind);
    await progress();
    await cluster.member(leader).kill();
    const next = await cluster.waitForLeader();
    await progress();
    await cluster.member(leader).start();
    leader = next;
  }
  for (const writer of writers) await writer.stop();
  const { records } = await cluster.waitForAgreement();
  assert.deepEqual([...led].sort(), [...new Set(kinds)].sort());
  for (const [i, name] of ['k', 'j'].entries()) {
    const own = recordsOf(records, name);
    assert.ok(own.length > 20);
    assert.deepEqual(own, writers[i]?.acknowledged);
  }
  await assertEqualLogs(cluster);
}

async function dropLostEntries({ kinds, single, tls }: Mixture): Promise<void> {
  await using cluster = await MixedCluster.start({ kinds, tls, favoured: single });
  const old = await cluster.waitForLeaderOf(single);
  const client = await cluster.client('kontiki', old);
  await client.sendMany('kept', 50);
  const { lastIndex } = await cluster.waitForAgreement();
  const others = cluster.running.filter((id) => id !== old);
  // Connect first: without its followers, the leader soon steps down.
  const lost = await cluster.client('kontiki', old);
  await lost.call('read', { text: 'GET' });
  await Promise.all(others.map((id) => cluster.member(id).kill()));
  const writes = Promise.allSettled([lost.sendMany('lost', 30)]);
  await cluster.waitFor('entries at the old leader', (infos) => {
    return (infos.get(old)?.lastIndex ?? 0) >= lastIndex + 10 || undefined;
  });
  await lost.close();
  await writes;
  await cluster.member(old).kill();
  await Promise.all(others.map((id) => cluster.member(id).start()));
  await client.sendMany('new', 50);
  await cluster.member(old).start();
  await client.sendMany('last', 5);
  const { records } = await cluster.waitForAgreement();
  assert.equal(records.length, 105);
  assert.ok(!records.some((record) => record.startsWith('lost')));
  // The other kind continues with the truncated log.
  await cluster.member(old).kill();
  await cluster.changeHands(old, kinds.find((kind) => kind !== single) ?? single);
  await client.sendMany('after', 5);
  assert.equal((await cluster.waitForAgreement()).records.length, 110);
  await assertEqualLogs(cluster);
}

async function serveReads({ kinds, tls }: Mixture, kind: MemberKind): Promise<void> {
  await using cluster = await MixedCluster.start({ kinds, tls, favoured: kind });
  await cluster.waitForLeaderOf(kind);
  for (const clientKind of ['kontiki', 'java'] as const) {
    const client = await cluster.client(clientKind);
    const data = clientKind.repeat(3000);
    const { index } = await client.call('send', { text: `DATA:${data}` });
    const { text } = await client.call('send', { text: 'INCREMENT' });
    for (const server of cluster.running) {
      assert.equal((await client.call('read', { text: 'GET', server })).text, text);
    }
    const watched = await client.call('watch', { index, level: 'ALL_COMMITTED' });
    assert.ok(watched.index >= index);
    const { records } = await cluster.waitForAgreement();
    assert.equal(records.at(-1), `DATA:${data}`);
  }
}

/** Tests of one mixture. Each has a file of its own, so that they run side by side. */
export function testMixedGroup(mixture: Mixture): void {
  const { kinds, tls } = mixture;
  describe(`a group of ${kinds.join(', ')}${tls ? ' with mutual TLS' : ''}`, () => {
    it('elects both kinds; no write is lost or repeated when leaders are killed', () =>
      killLeaders(mixture));
    it('a leader that comes back drops entries that nobody else has', () =>
      dropLostEntries(mixture));
    for (const kind of new Set(kinds)) {
      it(`a ${kind} leader serves reads at followers, watches, state machine data`, () =>
        serveReads(mixture, kind));
    }
  });
}
