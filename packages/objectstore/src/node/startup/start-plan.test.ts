import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { admitted, FOUNDING, following, stateOf, UNSTARTED, yielding } from './node-record.js';
import { judgeDamage, judgeDisks, judgePeers } from './start-plan.js';

const PLACED = ['founding', 'joining', 'member'];
const state = ['new', 'restored', 'awaiting', ...PLACED];
const BOTH = [false, true];

/** Every combination of these values. */
function all(values) {
  let facts = [{}];
  for (const [name, list] of Object.entries(values)) {
    facts = facts.flatMap((one) => list.map((value) => ({ ...one, [name]: value })));
  }
  return facts;
}

test('each change of a record leads to its state (O-93)', () => {
  const cluster = { founders: [{ id: 'a' }] };
  const node = { id: 'a', roles: ['om'], ...UNSTARTED };
  const restored = { ...node, cluster, succession: { addresses: [], lastIndex: 0 } };
  const records = [
    node,
    restored,
    { ...restored, ...yielding(restored) },
    { ...restored, ...FOUNDING },
    { ...restored, ...following(restored, { founders: [{ id: 'b' }] }) },
    { ...node, cluster, ...admitted(node) },
  ];
  deepEqual(records.map(stateOf), state);
});

test('disks rejoin only a led cluster with several replicas, at their address (O-91b)', () => {
  const cluster = [undefined, ...all({ replicas: [1, 3], hasOtherAddress: BOTH })];
  const facts = all({ cluster, hasOnlyMissingCopies: [false] });
  const joined = facts.filter((one) => judgeDisks(one) === 'rejoin').map((one) => one.cluster);
  deepEqual(joined, [{ replicas: 3, hasOtherAddress: false }]);
  equal(judgeDisks({ hasOnlyMissingCopies: true }), 'wait');
});

test('a node founds a cluster only if no other is restored, and follows a successor', () => {
  const facts = all({ state, hasSuccessor: BOTH, others: ['none', 'earlier', 'later'] });
  const judged = (action) => facts.filter((one) => judgePeers(one) === action);
  deepEqual(judged('found'), [{ state: 'restored', hasSuccessor: false, others: 'none' }]);
  deepEqual(judged('yield'), [{ state: 'restored', hasSuccessor: false, others: 'later' }]);
  deepEqual(
    judged('follow'),
    facts.filter((one) => one.hasSuccessor),
  );
});

test('a restore keeps intact members, and founds nothing beside later metadata (O-90a)', () => {
  const [lost, leader] = [
    ['nothing', 'rest', 'members'],
    ['none', 'own', 'other'],
  ];
  for (const one of all({ state, lost, leader, hasOthers: BOTH, hasSurvivor: BOTH })) {
    const [action, isPlaced] = [judgeDamage(one), PLACED.includes(one.state)];
    const mayBeLater = one.leader !== 'none' || one.hasSurvivor || (isPlaced && one.hasOthers);
    const text = `${action} for ${JSON.stringify(one)}`;
    if (isPlaced && one.lost !== 'members') ok(action === 'none' || action === 'keep', text);
    if (one.lost === 'members') equal(action === 'found', !mayBeLater, text);
    if (mayBeLater) ok(action !== 'found', text);
    if (action === 'none') equal(one.lost, 'nothing', text);
  }
});
