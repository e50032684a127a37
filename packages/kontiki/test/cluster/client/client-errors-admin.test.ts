/** Admin errors as a client sees them over gRPC (spec: client 14, 15). */
import assert from 'node:assert/strict';
import {
  AlreadyExistsException,
  GroupMismatchException,
  ReconfigurationInProgressException,
  ReconfigurationTimeoutException,
  SetConfigurationException,
} from '#src/protocol/exceptions.js';
import { createGroup } from '#src/protocol/group.js';
import { RaftGroupId } from '#src/protocol/ids.js';
import { createPeer } from '#src/protocol/peer.js';
import { RETRY_FOREVER_NO_SLEEP } from '#src/protocol/retry/index.js';
import { eventually } from '#src/testing/eventually.js';
import { clientOf, failureOf, raises, startCluster } from './client-errors.test-support.js';

const OTHER = RaftGroupId.parse('02511d47-d67c-49a3-9011-abb3109a44c1');

raises(
  GroupMismatchException,
  'RAFT_GROUP_MISMATCH',
  'a group that the server does not host, at once whatever the policy',
  async (check) => {
    await using cluster = await startCluster();
    const retryPolicy = RETRY_FOREVER_NO_SLEEP;
    const group = createGroup(OTHER, cluster.group.peers);
    await using client = clientOf(cluster, { group, retryPolicy });
    const requests = [
      () => client.io().send('a'),
      () => client.async().send('a'),
      () => client.async().watch(1, 0),
      () => client.admin().transferLeadership(undefined, 1000),
      () => client.snapshotManagement('n0').create(1000),
      () => client.groupManagement('n0').info(OTHER),
      () => client.groupManagement('n0').remove(OTHER),
    ];
    for (const request of requests) {
      check(await failureOf(request()), (error) => {
        assert.match(error.message, /group-ABB3109A44C1 not found/);
      });
    }
  },
);

raises(AlreadyExistsException, 'RAFT_ALREADY_EXISTS', 'a group is added twice', async (check) => {
  await using cluster = await startCluster();
  await using client = clientOf(cluster, { retryPolicy: RETRY_FOREVER_NO_SLEEP });
  check(await failureOf(client.groupManagement('n0').add(cluster.group)), (error) => {
    assert.equal(error.message, `n0: ${cluster.group.groupId} already exists.`);
  });
});

raises(
  SetConfigurationException,
  'RAFT_SET_CONFIGURATION',
  'other members than expected, and too many new ones at once',
  async (check) => {
    await using cluster = await startCluster();
    await using client = clientOf(cluster, { retryPolicy: RETRY_FOREVER_NO_SLEEP });
    const servers = cluster.group.peers;
    const currentServers = [await cluster.createPeer()];
    const expected = { mode: 'COMPARE_AND_SET', currentServers } as const;
    const fewer = { servers: servers.slice(1), ...expected };
    check(await failureOf(client.admin().setConfiguration(fewer)), () => {});
    const two = [1, 2].map((i) => createPeer({ id: `x${i}`, address: `127.0.0.1:${i}` }));
    check(await failureOf(client.admin().setConfiguration([...servers, ...two])), (error) => {
      assert.match(error.message, /majority/i);
    });
  },
);

raises(
  ReconfigurationInProgressException,
  'RAFT_RECONFIGURATION_IN_PROGRESS',
  'a change while a new peer is waited for',
  async (check) => {
    await using cluster = await startCluster({ options: { 'raft.server.staging.timeout': '3s' } });
    await using client = clientOf(cluster);
    const { peers } = cluster.group;
    const wanted = [...peers, await cluster.createPeer()];
    const first = failureOf(client.admin().setConfiguration(wanted));
    await using second = clientOf(cluster);
    let refusal: unknown;
    await eventually('another change is refused', () => {
      void failureOf(second.admin().setConfiguration(wanted)).then((error) => {
        if (error instanceof ReconfigurationInProgressException) refusal = error;
      });
      return refusal !== undefined;
    });
    check(refusal, () => undefined);
    const end = await first;
    assert.ok(end instanceof ReconfigurationTimeoutException, String(end));
  },
);

raises(
  ReconfigurationTimeoutException,
  'RAFT_RECONFIGURATION_TIMEOUT',
  'a new peer that does not run; the members stay',
  async (check) => {
    await using cluster = await startCluster({
      options: { 'raft.server.staging.timeout': '500ms' },
    });
    await using client = clientOf(cluster);
    const { peers } = cluster.group;
    const dead = await cluster.createPeer();
    check(await failureOf(client.admin().setConfiguration([...peers, dead])), (error) =>
      assert.match(error.message, new RegExp(dead.id)),
    );
    const info = await client.groupManagement('n0').info();
    assert.deepEqual(
      info.conf?.cur.voters.map(({ id }) => id),
      ['n0'],
    );
  },
);
