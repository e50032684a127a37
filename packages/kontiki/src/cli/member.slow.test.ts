/** `kontiki member`, `kontiki leader` and the online backup, against servers in this process. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER } from '../common/logger.js';
import {
  connect,
  defineStateMachine,
  type NodeOptions,
  type RaftNode,
  startNode,
} from '../typed/index.js';
import { freePorts, kontiki } from './cli.test-support.js';

const counter = defineStateMachine({
  initial: () => ({ count: 0 }),
  commands: { next: (state, _padding?: string) => ++state.count },
});

async function serversOf(t: TestContext, count: number) {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-member-'));
  const nodes: RaftNode[] = [];
  t.after(async () => {
    await Promise.all(nodes.map(({ server }) => server.close()));
    rmSync(folder, { recursive: true, force: true });
  });
  const all = (await freePorts(count)).map((port, i) => `n${i}:127.0.0.1:${port}`);
  const start = async (i: number, options: Partial<NodeOptions> = {}) => {
    const own = { id: `n${i}`, peers: all[i]!, dir: join(folder, `n${i}`), logger: NULL_LOGGER };
    const node = await startNode(counter, { ...own, group: 'tickets', ...options });
    nodes.push(node);
    return node;
  };
  return { folder, all, start };
}

async function succeeds(...args: string[]): Promise<string> {
  const { code, out, err } = await kontiki(...args);
  assert.equal(code, 0, err);
  return out;
}

test('members are added, promoted, replaced and removed, and the leader is moved', async (t) => {
  const { all, start } = await serversOf(t, 4);
  // The servers and the commands share one thread, whose pauses must not cause elections.
  const options = {
    'raft.server.rpc.first-election.timeout.min': 150,
    'raft.server.rpc.first-election.timeout.max': 300,
    'raft.server.rpc.timeout.min': 3_000,
    'raft.server.rpc.timeout.max': 6_000,
  };
  const first = await start(0, { options });
  const [, second] = await Promise.all([1, 2, 3].map((i) => start(i, { join: true, options })));
  const peers = ['--peers', all.join(','), '--raft-group', 'tickets'];
  const member = (...args: string[]) => succeeds('member', ...args, ...peers);
  const refusal = async (...args: string[]) => (await kontiki(...args, ...peers)).err;

  assert.match(await refusal('member', 'remove', 'n0'), /a group needs a voter/);
  assert.equal(await member('add', all[1]!), 'voters: n0, n1\n');
  assert.equal(await member('add', all[1]!), 'nothing to change\nvoters: n0, n1\n');
  assert.equal(await member('add', all[2]!, '--listener'), 'voters: n0, n1; listeners: n2\n');
  assert.match(await refusal('leader', 'transfer', 'n2'), /n2 is a listener/);
  assert.match(await succeeds('member', 'list', '-r', first.address), /^n2 +listener +\S+ +up$/m);
  assert.equal(await member('promote', 'n2'), 'voters: n0, n1, n2\n');

  await second!.close();
  assert.match(await refusal('member', 'remove', 'n1'), /no majority, with no reply from n2/);
  assert.match(await refusal('member', 'remove', 'n7'), /the members are n0, n1, n2/);
  assert.match(await refusal('member', 'replace', 'n2', all[2]!), /give the new server a new id/);
  assert.equal(await member('replace', 'n2', all[3]!), 'voters: n0, n1, n3\n');
  assert.equal(await succeeds('leader', 'transfer', 'n0', ...peers), 'n0 is the leader\n');
  assert.equal(await member('remove', first.address), 'voters: n1, n3\n');
  assert.match(await succeeds('leader', 'transfer', ...peers), /^n[13] is the leader\n$/);
});

test('a server that does not run is not added', async (t) => {
  const { all, start } = await serversOf(t, 2);
  const { address } = await start(0);
  await using client = await connect(counter, address);
  await client.next();
  const { code, err } = await kontiki('member', 'add', all[1]!, '-r', address, '--timeout', '2');
  assert.equal(code, 1);
  assert.match(err, /does not serve the group .*--join\. Nothing was changed/);
});

test('online backups under load hold every acknowledged write, and are restored', async (t) => {
  const { folder, all, start } = await serversOf(t, 4);
  const options = {
    'raft.server.log.segment.size.max': '256KB',
    'raft.server.log.preallocated.size': '128KB',
    'raft.server.log.purge.gap': 1,
    'raft.server.snapshot.auto.trigger.threshold': 300,
  };
  await using client = await connect(counter, (await start(0, { options })).address);
  let acknowledged = 0;
  let isLoading = true;
  const write = async () => {
    const counts = await Promise.all(
      Array.from({ length: 10 }, () => client.next('x'.repeat(500))),
    );
    acknowledged = Math.max(...counts);
  };
  while (acknowledged < 700) await write();
  const load = (async () => {
    while (isLoading) await write();
  })();
  const expected: number[] = [];
  try {
    for (const i of [1, 2, 3]) {
      expected[i] = acknowledged;
      await succeeds(
        'storage',
        'backup',
        '--online',
        join(folder, 'n0'),
        join(folder, `backup${i}`),
      );
    }
  } finally {
    isLoading = false;
    await load;
  }
  await Promise.all(
    [1, 2, 3].map(async (i) => {
      const target = ['--storage', join(folder, `n${i}`), '--peers', all[i]!, '-g', 'tickets'];
      await succeeds('storage', 'restore', join(folder, `backup${i}`), ...target);
      await using restored = await connect(counter, (await start(i)).address);
      const count = (await restored.next()) - 1;
      assert.ok(count >= expected[i]! && count <= acknowledged, `${count} of ${expected[i]}`);
    }),
  );
});
