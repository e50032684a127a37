import assert from 'node:assert/strict';
import { readdirSync, readFileSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { createGroup, createPeer } from 'kontiki';
import { findFreePorts } from 'kontiki/testing';
import { openClient } from './clients.js';
import { LOG_DUMP, runJavaTool, runKontiki } from './java-tool.js';
import { createMember, type MemberKind } from './members.js';
import { MixedCluster } from './mixed-cluster.js';

const PATIENT = { 'raft.server.rpc.timeout.min': '2s', 'raft.server.rpc.timeout.max': '4s' };

const other = (kind: MemberKind): MemberKind => (kind === 'java' ? 'kontiki' : 'java');

/** There is none between the close of one segment and the creation of the next. */
function openSegmentOf(directory: string): string | undefined {
  const name = readdirSync(directory).find((one) => one.startsWith('log_inprogress_'));
  return name === undefined ? undefined : join(directory, name);
}

/** The number of zeros at the end of the open segment. */
function paddingOf(directory: string): number {
  const path = openSegmentOf(directory);
  if (path === undefined) return 0;
  const content = readFileSync(path);
  return content.length - 1 - content.findLastIndex((byte) => byte !== 0);
}

/** Simulates a power failure: the file ends within its last record. */
function cutLastRecord(directory: string): void {
  const path = openSegmentOf(directory);
  if (path === undefined) return;
  const end = readFileSync(path).findLastIndex((byte) => byte !== 0);
  truncateSync(path, end - 2);
}

describe('one directory, two readers', () => {
  it('changes hands ten times, with rolled and purged logs, snapshots, crashes', async () => {
    await using cluster = await MixedCluster.start({
      kinds: ['java'],
      ownProcesses: true,
      properties: {
        'raft.server.log.purge.upto.snapshot.index': 'true',
        'raft.server.log.purge.gap': '1',
      },
    });
    let kind: MemberKind = 'java';
    let expected: string[] = [];
    for (let change = 0; change <= 10; change++) {
      await cluster.waitForLeader();
      // Of the writes in flight when the server was killed, a prefix survives.
      const found = (await cluster.waitForAgreement()).records;
      const flown = found.slice(expected.length);
      assert.deepEqual(found.slice(0, expected.length), expected);
      assert.deepEqual(
        flown,
        flown.map((_, i) => `flying ${change - 1} ${i}`),
      );
      expected = [...found];
      const client = await cluster.client(other(kind));
      assert.equal((await client.call('send', { text: 'INCREMENT' })).text, String(change + 1));
      const filler = 'x'.repeat(200);
      await client.sendMany(`${change}${filler}`, 400);
      await client.call('send', { text: `DATA:${change}${filler}` });
      expected = [
        ...expected,
        ...Array.from({ length: 400 }, (_, i) => `${change}${filler}${i}`),
        `DATA:${change}${filler}`,
      ];
      // By each kind.
      if (change % 3 === 2) await client.call('snapshot', { server: 'm0' });
      const { records, value } = await cluster.waitForAgreement();
      assert.equal(value, change + 1);
      assert.deepEqual(records, expected);
      if (change % 3 === 1) {
        const flying = Promise.allSettled([client.sendMany(`flying ${change} `, 1000)]);
        await cluster.waitFor('writes on their way', (infos) => {
          return (infos.get('m0')?.recordCount ?? 0) > expected.length + 10 || undefined;
        });
        await cluster.member('m0').kill();
        await client.close();
        await flying;
        cutLastRecord(join(cluster.directory, 'm0', cluster.group.groupId.uuid, 'current'));
      } else {
        await client.close();
        await cluster.member('m0').stop();
      }
      kind = other(kind);
      if (change < 10) await cluster.changeHands('m0', kind);
    }
    const files = readdirSync(join(cluster.directory, 'm0', cluster.group.groupId.uuid, 'current'));
    assert.ok(files.includes('raft-meta.conf'), 'the configuration has a file of its own');
    assert.ok(!files.some((name) => name.startsWith('log_0-')), `purged: ${files.join()}`);
  });

  for (const holder of ['java', 'kontiki'] as const) {
    it(`a directory that ${holder} has open cannot be opened by the other`, async () => {
      await using cluster = await MixedCluster.start({ kinds: [holder] });
      await cluster.waitForLeader();
      const intruder = cluster.memberOn(other(holder), 'm0');
      await assert.rejects(intruder.start(), /is (already )?locked/);
      const client = await cluster.client('kontiki');
      assert.ok((await client.call('send', { text: 'still served' })).success);
    });
  }

  it('the members of a group change hands one after the other', async () => {
    await using cluster = await MixedCluster.start({ kinds: ['java', 'java', 'java'] });
    await cluster.waitForLeader();
    const client = await cluster.client('kontiki');
    let written = 0;
    for (const kind of ['kontiki', 'java'] as const) {
      for (const id of ['m0', 'm1', 'm2']) {
        await client.sendMany(`${kind}-${id}-`, 50);
        await cluster.member(id).stop();
        await client.sendMany(`without ${kind}-${id}-`, 50);
        await cluster.changeHands(id, kind);
        written += 100;
        assert.equal((await cluster.waitForAgreement()).records.length, written);
      }
    }
  });

  it("Java's log dump reads every segment that Kontiki wrote, up to a torn end", async () => {
    await using cluster = await MixedCluster.start({ kinds: ['kontiki'], ownProcesses: true });
    await cluster.waitForLeader();
    const client = await cluster.client('kontiki');
    await client.sendMany('x'.repeat(200), 600);
    const current = join(cluster.directory, 'm0', cluster.group.groupId.uuid, 'current');
    // Write sequentially, so that the segment is extended. The number of metadata entries varies,
    // so twenty writes may happen to use up the zeros.
    for (let i = 0; i < 20 || (i < 100 && paddingOf(current) < 1_000); i++) {
      await client.call('send', { text: `DATA:${i}${'y'.repeat(500)}` });
    }
    const { lastIndex } = await cluster.waitForAgreement();
    await cluster.member('m0').kill();
    const segments = readdirSync(current)
      .filter((name) => name.startsWith('log_'))
      .sort((a, b) => Number(/\d+/.exec(a)) - Number(/\d+/.exec(b)));
    assert.ok(segments.length >= 3, segments.join());
    const open = readFileSync(join(current, segments.at(-1) ?? ''));
    assert.ok(
      open.subarray(-100, -1).every((byte) => byte === 0),
      'the open segment ends in zeros',
    );
    const indices: number[] = [];
    for (const segment of segments) {
      const { output, exitCode } = await runJavaTool(LOG_DUMP, [join(current, segment)]);
      assert.equal(exitCode, 0, output);
      assert.match(output, /Num Invalid Entries: 0/);
      // Ours prints the same.
      const own = await runKontiki(['storage', 'dump', join(current, segment)]);
      assert.equal(own.output, output, own.errors);
      for (const [, index] of output.matchAll(/^\(t:\d+, i:(\d+)\), /gm)) {
        indices.push(Number(index));
      }
    }
    assert.ok(indices.length > lastIndex);
    assert.deepEqual(
      indices,
      indices.map((_, i) => i),
    );
  });

  it('Java members work at the new addresses that storage move has written', async () => {
    await using cluster = await MixedCluster.start({ kinds: ['java', 'java'] });
    await cluster.waitForLeader();
    const before = await cluster.client('kontiki');
    await before.sendMany('x'.repeat(200), 400);
    await before.call('snapshot', { server: 'm0' });
    assert.equal((await before.call('send', { text: 'INCREMENT' })).text, '1');
    await before.close();
    await Promise.all([...cluster.members.values()].map((member) => member.stop()));

    const ports = await findFreePorts(2);
    const peers = ports.map((port, i) => createPeer({ id: `m${i}`, address: `127.0.0.1:${port}` }));
    const list = peers.map(({ id, address }) => `${id}:${address}`).join();
    const group = createGroup(cluster.group.groupId, peers);
    for (const peer of peers) {
      const storage = join(cluster.directory, peer.id);
      const moved = await runKontiki(['storage', 'move', storage, '--peers', list, '--yes']);
      assert.equal(moved.exitCode, 0, moved.errors);
      const options = { peer, group, storage, tls: undefined, properties: PATIENT };
      cluster.members.set(peer.id, createMember('java', options, true));
    }
    await Promise.all([...cluster.members.values()].map((member) => member.start()));
    await cluster.waitForLeader();
    const after = await openClient('kontiki', { group, tls: undefined });
    try {
      assert.equal((await after.call('send', { text: 'INCREMENT' })).text, '2');
    } finally {
      await after.close();
    }
    assert.equal((await cluster.waitForAgreement()).records.length, 400);
  });
});
