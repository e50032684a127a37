import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftClient } from '#src/client/index.js';
import type { Logger } from '#src/common/logger.js';
import type { RaftOptions } from '#src/config/registry.js';
import { prometheusText } from '#src/metrics/prometheus.js';
import { AccessDeniedException } from '#src/protocol/exceptions.js';
import type { Authorize } from '#src/server/access/access-control.js';
import type { TlsSlots } from '#src/server/listeners.js';
import { RaftServer } from '#src/server/raft-server.js';
import { eventually } from '#src/testing/eventually.js';
import { RecordingStateMachine } from '#src/testing/recording-state-machine.js';
import { clientOf, issue, startServers } from './access.test-support.js';
import { raises } from './client-errors.test-support.js';

/** A call on each path of a client. */
function attempts(client: RaftClient): Promise<unknown>[] {
  const calls = client.async();
  return [client.io().send('b'), calls.send('b'), calls.sendReadOnlyUnordered('all')];
}

test('only listed names may act as administrators or clients', async (t) => {
  const warnings: string[] = [];
  const options: RaftOptions = {
    'kontiki.access.administrators': ['ops-*', 'alice'],
    'kontiki.access.clients': ['app', 'ops-*'],
  };
  const logger: Logger = {
    isEnabled: (level) => level === 'warn',
    log: (level, text) => {
      if (level === 'warn') warnings.push(text);
    },
  };
  const { group, servers } = await startServers(t, 1, () => ({ options, logger }));
  const app = clientOf(t, group, 'app');
  assert.equal((await app.io().send('a')).success, true);
  for (let i = 0; i < 3; i++) {
    await assert.rejects(app.groupManagement('n0').list(), (error) => {
      assert.ok(error instanceof AccessDeniedException, String(error));
      assert.match(error.message, /app may not act as administrator/);
      return true;
    });
  }
  const refused = warnings.filter((text) => text.includes('refused app at 127.0.0.1'));
  assert.equal(refused.length, 1, 'what repeats is logged once');
  const alice = clientOf(t, group, 'alice');
  assert.equal((await alice.groupManagement('n0').list()).groupIds.length, 1);
  await Promise.all(
    attempts(alice).map((refused) => assert.rejects(refused, AccessDeniedException)),
  );
  const ops = clientOf(t, group, 'ops-1');
  assert.equal((await ops.groupManagement('n0').list()).groupIds.length, 1);

  const [server] = servers;
  const metrics = prometheusText(server?.metrics.list() ?? []);
  assert.match(metrics, /completed_total\{.*method="groupList",status="PERMISSION_DENIED"\} 3$/m);
  server?.reconfiguration.reconfigureProperty('kontiki.access.clients', '*');
  assert.equal((await alice.io().send('b')).success, true, 'rules change while the server runs');
});

test('servers whose certificate names are not listed cannot take part', async (t) => {
  const { servers } = await startServers(t, 3, () => ({
    options: {
      'kontiki.access.peers': ['n0', 'n1'],
      'raft.server.rpc.timeout.min': '300ms',
      'raft.server.rpc.timeout.max': '600ms',
    },
  }));
  const divisions = servers.map((server) => {
    const [groupId] = server.groupIds;
    assert.ok(groupId !== undefined);
    return server.getDivision(groupId);
  });
  await eventually('one of the named leads', () =>
    divisions.slice(0, 2).some((division) => division.isLeaderReady),
  );
  assert.equal(divisions[2]?.isLeader, false);
});

const isApp: Authorize = (role, { certificateNames }) => {
  if (certificateNames.includes('odd')) throw new Error('unknown');
  return role === 'client' && certificateNames.includes('app');
};

raises(
  AccessDeniedException,
  'RAFT_ACCESS_DENIED',
  'the program does not take the caller, or fails to decide',
  async (check) => {
    const cleanups: (() => Promise<unknown>)[] = [];
    const t = { after: (cleanup: () => Promise<unknown>) => cleanups.unshift(cleanup) };
    try {
      const { group } = await startServers(t, 1, () => ({ authorize: isApp }));
      assert.equal((await clientOf(t, group, 'app').io().send('a')).success, true);
      for (const name of ['other', 'odd']) {
        const refused = clientOf(t, group, name).io().send('a');
        await refused.catch((error) => check(error, () => undefined));
      }
    } finally {
      for (const cleanup of cleanups) await cleanup();
    }
  },
);

test('name lists without mutual TLS are rejected, at start and on reconfiguration', async () => {
  const create = (names: string, tls: TlsSlots) =>
    RaftServer.create({
      id: 'n0',
      stateMachine: new RecordingStateMachine(),
      options: { 'kontiki.access.clients': [names] },
      tls,
    });
  const refusal = /kontiki\.access\.clients needs mutual TLS/;
  assert.throws(() => create('app', {}), refusal);
  // Here clients connect to the same listener as servers.
  const shared = { server: issue('n0') };
  assert.throws(() => create('app', { client: issue('n0') }), refusal);
  await create('app', shared).close();
  const server = create('*', {});
  const change = () => server.reconfiguration.reconfigureProperty('kontiki.access.clients', 'app');
  assert.throws(change, refusal);
  await server.close();
});
