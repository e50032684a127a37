import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Counter } from '../../../metrics/counter.js';
import { RaftGroupId } from '../../../protocol/ids.js';
import type { RpcChannel } from '../../transport.js';
import {
  AppendConnections,
  type AppendConnectionsOptions,
  javaHashOf,
} from './append-connections.js';

const trafficOf = () => ({
  messages: new Counter(),
  bytes: new Counter(),
  stalls: new Counter(),
});

/** Connections that count how many channels were opened besides the main one. */
function connections(count: number, policy: AppendConnectionsOptions['policy']) {
  const opened: number[] = [];
  const channel = {} as RpcChannel;
  const all = new AppendConnections(channel, () => ({ ...channel }), {
    count,
    policy,
    metrics: { trafficOf, opened: ({ index }) => opened.push(index) },
  });
  return { all, opened };
}

/** What `Math.floorMod(uuid.hashCode(), k)` is for k of 1, 2, 3, 4, 7 and 1024 (JDK 17). */
const JAVA = [
  ['02511d47-d67c-49a3-9011-abb3109a44c1', 1420213142, [0, 0, 2, 2, 5, 918]],
  ['01234567-89ab-cdef-0123-456789abcdef', 0, [0, 0, 0, 0, 0, 0]],
  ['ffffffff-0000-0000-0000-000000000001', -2, [0, 0, 1, 2, 5, 1022]],
  ['80000000-0000-0000-0000-000000000000', -2147483648, [0, 0, 1, 0, 5, 0]],
] as const;

test('a group gets the connection that Ratis would give it', () => {
  for (const [uuid, hash, remainders] of JAVA) {
    const groupId = RaftGroupId.parse(uuid);
    assert.equal(javaHashOf(groupId), hash);
    [1, 2, 3, 4, 7, 1024].forEach((count, i) => {
      const { all } = connections(count, 'hash');
      assert.equal(all.of(groupId).index, remainders[i], `${uuid} of ${count}`);
    });
  }
});

test('connections other than the first are opened when a group needs them', () => {
  const { all, opened } = connections(7, 'hash');
  assert.deepEqual(opened, [0]);
  const [first, second] = [JAVA[0], JAVA[2]].map(([uuid]) => RaftGroupId.parse(uuid));
  assert.ok(first && second);
  assert.equal(all.of(first), all.of(second));
  assert.deepEqual(opened, [0, 5]);
  assert.equal(all.of(first).groups, 2);
  all.release(first);
  all.release(first);
  assert.equal(all.of(second).groups, 1);
});

test('a balanced group gets the connection with the fewest groups, and keeps it', () => {
  const { all } = connections(3, 'balanced');
  const groups = Array.from({ length: 7 }, (_, i) => RaftGroupId.of(new Uint8Array(16).fill(i)));
  const indices = () => groups.map((groupId) => all.of(groupId).index);
  assert.deepEqual(indices(), [0, 1, 2, 0, 1, 2, 0]);
  assert.deepEqual(indices(), [0, 1, 2, 0, 1, 2, 0]);
  // Two groups leave the second connection, so it gets the next group.
  for (const i of [1, 4]) all.release(groups[i] as RaftGroupId);
  assert.equal(all.of(RaftGroupId.of(new Uint8Array(16).fill(99))).index, 1);
});

test('with equal numbers of groups, the connection that sent less is chosen', () => {
  const { all } = connections(2, 'balanced');
  const [a, b, c] = ['a', 'b', 'c'].map((letter) => RaftGroupId.parse(letter.repeat(16)));
  assert.ok(a && b && c);
  all.of(a).sent(1000, true);
  all.of(b).sent(10, true);
  assert.equal(all.of(c).index, 1);
});
