import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidArgumentError } from '../common/errors.js';
import { RoutingTable } from './routing-table.js';

test('a chain and a star begin at their first server', () => {
  const ids = ['a', 'b', 'c'];
  const describe = (table: RoutingTable) =>
    ids.map((id) => `${id}${table.depthOf(id)}>${table.successorsOf(id)}`).join(' ');
  assert.equal(describe(RoutingTable.chain(ids)), 'a0>b b1>c c2>');
  assert.equal(describe(RoutingTable.star(ids)), 'a0>b,c b1> c1>');
  assert.equal(RoutingTable.chain(['a']).primary, 'a');
  assert.equal(RoutingTable.chain(ids).depthOf('d'), undefined);
});

test('several routes of one server are united', () => {
  const table = RoutingTable.of([
    ['b', ['d']],
    ['a', ['b']],
    ['a', ['c', 'b']],
  ]);
  assert.equal(table.primary, 'a');
  assert.deepEqual(table.successorsOf('a'), ['b', 'c']);
});

for (const [text, reason] of [
  ['', /it is empty/],
  ['aa', /it has a cycle/],
  ['ab bc ca', /it has a cycle/],
  ['ab cd dc', /it has a cycle/],
  ['ab ac bc', /c has two predecessors/],
  ['ab cd', /both a and c lack a predecessor/],
] as const) {
  test(`the edges "${text}" are not a routing table`, () => {
    const edges = text.split(' ').filter(Boolean);
    const routes = edges.map((edge) => [edge.charAt(0), [edge.charAt(1)]] as const);
    assert.throws(() => RoutingTable.of(routes), {
      name: InvalidArgumentError.name,
      message: reason,
    });
  });
}
