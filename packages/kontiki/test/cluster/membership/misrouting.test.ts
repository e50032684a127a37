import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '#src/testing/eventually.js';
import { type LooseServer, LooseServers, type Rewrite } from './loose-servers.test-support.js';

const FIVE = 'n0 n1 n2 n3 n4';
const MISROUTED = /the address of n2 leads to the server n1/;

/** Makes n1 reply under its own id to requests meant for n2, as a Ratis server does. */
const replyAsRatis: Rewrite = (message, _from, to) => {
  const at = message.indexOf('\x12\x02n2');
  if (to === 'n1' && at >= 0 && at < 8) message.write('n1', at + 2);
};

const linesOf = ({ lines }: LooseServer) => lines.filter((line) => MISROUTED.test(line));

for (const [kind, rewrite] of [
  ['Kontiki', undefined],
  ['Ratis', replyAsRatis],
] as const) {
  test(`a ${kind} server under two names gives one vote`, async () => {
    await using servers = await LooseServers.create();
    servers.rewrite = rewrite;
    servers.names.set('n2', 'n1');
    const [n0, n1] = await servers.startAll(FIVE, 'n0 n1');
    await eventually('n0 notices', () => linesOf(n0!).length > 0);
    if (rewrite === undefined) assert.match(linesOf(n1!).join(), /refused a request of n[01]/);
    // Both would have needed a third pre-vote to raise the term.
    assert.deepEqual([n0!.division.currentTerm, n1!.division.currentTerm], [0, 0]);
  });

  test(`a ${kind} server under two names acknowledges once, and is left later`, async () => {
    await using servers = await LooseServers.create({ 'raft.server.staging.timeout': 1000 });
    servers.rewrite = rewrite;
    servers.names.set('n2', 'n1');
    const n0 = await servers.start('n0', 'n0');
    const n1 = await servers.start('n1', '');
    await servers.setPeers([n0], 'n0 n1');
    await assert.rejects(servers.setPeers([n0, n1], 'n0 n1 n2'), /do not answer.*n2/);
    assert.equal(linesOf(n0).length, 1);
    assert.match((await n0.division.diagnostics()).notes['peer.n2'] ?? '', MISROUTED);

    servers.names.delete('n2');
    const n2 = await servers.start('n2', '');
    await servers.write([n0, n1], 'a');
    await eventually('n2 is added', () =>
      servers.setPeers([n0, n1], 'n0 n1 n2').then(
        () => true,
        () => false,
      ),
    );
    await eventually('n2 has the write', () => n2.applied.includes('a'));
  });
}

test('two peers with one address are refused, in a new group and in a change', async () => {
  await using servers = await LooseServers.create();
  const shared = /the peers n0 and n1 have the same address/;
  await assert.rejects(servers.start('n0@a', 'n0@a n1@A'), shared);
  const n0 = await servers.start('n0@a', 'n0@a');
  await assert.rejects(servers.setPeers([n0], 'n0@a n1@a'), shared);
  await n0.server.close();
  // A stored group opens regardless of the peer list.
  await servers.write([await servers.start('n0@a', 'n0@a n1@a')], 'a');
});
