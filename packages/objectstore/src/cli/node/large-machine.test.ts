import assert from 'node:assert/strict';
import { it } from 'node:test';
import { raftPropertiesFor } from '../../node/config/raft-properties.js';
import { workerGroupsFor } from './large-machine.js';

const LARGE = { cores: 8, memoryBytes: 8 * 1024 ** 3 };
const PEERS = { peers: ['a:1', 'b:1', 'c:1'] };
const SIZE = 'raft.grpc.server.worker-group.size';

it('only a large machine whose datanode others reach gets worker groups', () => {
  const sizes = [
    workerGroupsFor(PEERS, LARGE),
    workerGroupsFor({ ozone: true }, LARGE),
    workerGroupsFor({}, LARGE),
    workerGroupsFor({ peers: ['127.0.0.1:1', 'localhost:7'] }, LARGE),
    workerGroupsFor(PEERS, { ...LARGE, cores: 7 }),
    workerGroupsFor(PEERS, { ...LARGE, memoryBytes: 4 * 1024 ** 3 }),
  ].map((raft) => raftPropertiesFor('datanode', { datanode: { raft } }).get(SIZE));
  assert.deepEqual(sizes, [2, 2, 0, 0, 0, 0]);
});

it("an operator's keys win over the worker groups of a large machine", () => {
  const datanode = { raft: workerGroupsFor(PEERS, LARGE) };
  const properties = { [`hdds.ratis.${SIZE}`]: '0' };
  assert.equal(raftPropertiesFor('datanode', { datanode, properties }).get(SIZE), 0);
});
