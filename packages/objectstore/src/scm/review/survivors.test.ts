import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  assertDecisions,
  CODED,
  CORRUPT,
  FREE_BYTES,
  LEAVING,
  type Member,
  NOW_MS,
  named,
  type Scene,
  SET,
  SILENT,
  scene,
  shard,
  shards,
  UNREPORTED,
} from './scene.test-support.js';
import { chooseSurvivors, excessOrders } from './survivors.js';

const TWO = { cluster: { replicas: 2 } };
const used = (usedBytes: number): Member => ({
  node: { usage: { usedBytes, capacityBytes: 100 } },
});

test('the survivors are a whole intact encoding in service, on the emptiest nodes (O-43)', () => {
  const zoned = (zone: string, usedBytes: number) => ({ ...used(usedBytes), row: { zone } });
  assertDecisions(
    (holders) => named(chooseSurvivors(holders)?.holders),
    [
      ['bc', [used(9), used(1), used(2)], TWO],
      ['bc', [{ node: { freeBytes: FREE_BYTES - 1 } }, {}, {}], TWO],
      ['ab', [zoned('x', 9), zoned('y', 1), zoned('y', 2)], TWO],
      ['bc', [LEAVING, {}, {}], TWO],
      ['', [LEAVING, LEAVING, {}], TWO],
      ['', [{}, {}, {}, UNREPORTED], TWO],
      ['', [{}, {}, SILENT], TWO],
      ['', [{}, {}, shard(0)], { ...TWO, plan: SET }],
      ['ab', [{}, {}, shard(0)], TWO],
      ['', [{}, {}, shard(0, { blockCount: 2 })], TWO],
      ['bcd', [{}, ...shards()], CODED],
      ['', [{}, {}, ...shards(CORRUPT)], CODED],
    ],
  );
});

test('the source of a move goes, however empty its node is', () => {
  const holders = scene([used(1), used(2), used(9)], TWO);
  const [from, , to] = holders.view.nodes.values();
  holders.view.moves.set(1, { from: from!, to: to!, bytes: 100, sinceMs: 0 });
  assert.equal(named(chooseSurvivors(holders)?.holders), 'bc');
});

test('a choice stands while all of it is wanted, intact and has not restarted (O-10b)', () => {
  const stands = (count: number) => (holders: Scene) => {
    const earlier = { holders: holders.all.slice(0, count), sinceMs: 5 };
    Object.assign(holders.container, { survivors: earlier });
    return chooseSurvivors(holders) === earlier;
  };
  assertDecisions(stands(2), [
    [true, [{ node: { returnedAtMs: 5 } }, {}, used(1)], TWO],
    [false, [{ node: { returnedAtMs: 6 } }, {}, {}], TWO],
    [false, [CORRUPT, {}, {}], TWO],
  ]);
  assertDecisions(stands(3), [[false, [CORRUPT, {}, {}], TWO]]);
});

test('excess goes only when each survivor has confirmed, late enough and lately (O-10a)', () => {
  const goneAfter = (agoMs: number) => (holders: Scene) =>
    named(excessOrders(holders, { holders: holders.all.slice(0, 2), sinceMs: NOW_MS - agoMs }));
  const heard = (agoMs: number): Member => ({ node: { heardAtMs: NOW_MS - agoMs } });
  assertDecisions(goneAfter(9999), [['', [{}, {}, {}], TWO]]);
  assertDecisions(goneAfter(10_000), [['c', [{}, {}, {}], TWO]]);
  assertDecisions(goneAfter(20_000), [
    ['c', [heard(2000), {}, {}], TWO],
    ['', [heard(2001), {}, {}], TWO],
    [
      '',
      [{}, {}, { state: 'open' }, { node: { level: 1 } }, SILENT, shard(0)],
      { ...TWO, plan: SET },
    ],
  ]);
  for (const broken of [
    scene([CORRUPT, {}, {}], TWO),
    scene([{}, {}, {}], { ...TWO, state: 'closing' }),
  ]) {
    assert.throws(() => goneAfter(20_000)(broken), /would remain, against the rule O-10/);
  }
});

test('a holder is retired if it or its survivors are shards, and else deleted (O-56)', () => {
  const commandsOf = (holders: Scene) =>
    excessOrders(holders, { ...chooseSurvivors(holders)!, sinceMs: 0 }).map(({ command }) =>
      'kept' in command
        ? command.kept.map(({ node, shardId }) => node.id + (shardId ?? '')).join()
        : command.kind,
    );
  assertDecisions(commandsOf, [
    [['deleteContainer', 'a,b'], [{}, {}, CORRUPT, shard(0)], TWO],
    [['b10,c11,d12'], [{}, ...shards()], CODED],
    [['a10,b11,c12'], shards({ more: [{}] }), CODED],
  ]);
});
