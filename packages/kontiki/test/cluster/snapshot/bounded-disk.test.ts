/** Snapshots that the size of the log triggers, and the defaults of the built-in state machines. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import {
  createGroup,
  parsePeers,
  RaftClient,
  RaftGroupId,
  type RaftOptions,
  RaftServer,
} from '#src/index.js';
import { StoreClient, StoreStateMachine } from '#src/recipes/index.js';
import { temporaryFolder } from '#src/runtime/vfs/temporary-folder.test-support.js';
import { eventually, findFreePorts } from '#src/testing/index.js';

const WRITES = 60;

/** Sends few but large commands that leave no state, and returns a view of the server's files. */
async function afterLargeWrites(t: TestContext, machine: StoreStateMachine, more: RaftOptions) {
  const folder = await temporaryFolder(t);
  const [port] = await findFreePorts(1);
  const group = createGroup(
    RaftGroupId.parse('bounded-disk-001'),
    parsePeers(`n0:127.0.0.1:${port}`),
  );
  const options: RaftOptions = {
    'raft.server.storage.dir': [folder],
    'raft.server.log.segment.size.max': '32KB',
    'raft.server.log.preallocated.size': '4KB',
    'kontiki.server.snapshot.auto.trigger.byte-threshold': '64KB',
    ...more,
  };
  const server = RaftServer.create({ id: 'n0', group, stateMachine: machine, options });
  await server.start();
  await using client = RaftClient.create({ group });
  const store = new StoreClient(client);
  const write = () => store.compareAndSet('missing', 1, new Uint8Array(10_000));
  const count = (directory: string, name: RegExp) =>
    readdirSync(join(folder, group.groupId.uuid, directory)).filter((one) => name.test(one)).length;
  try {
    for (let i = 0; i < WRITES; i++) await write();
    if (machine.snapshotsByDefault && Object.keys(more).length === 0) {
      await eventually('the log is purged', () => count('current', /^log_/) <= 5);
    }
  } finally {
    await server.close();
  }
  return { segments: count('current', /^log_/), snapshots: count('sm', /^snapshot\.\d+_\d+$/) };
}

test('a few large writes do not fill the disk of a built-in state machine', async (t) => {
  const { snapshots } = await afterLargeWrites(t, new StoreStateMachine(), {});
  assert.ok(snapshots === 1 || snapshots === 2, `${snapshots} snapshots`);
});

test('a setting overrides the default, and a subclass does not inherit it', async (t) => {
  const cases: [StoreStateMachine, RaftOptions][] = [
    [new StoreStateMachine(), { 'raft.server.snapshot.auto.trigger.enabled': false }],
    [new StoreStateMachine(), { 'kontiki.server.snapshot.auto.trigger.byte-threshold': '0' }],
    [new (class extends StoreStateMachine {})(), {}],
  ];
  for (const [machine, options] of cases) {
    const { segments, snapshots } = await afterLargeWrites(t, machine, options);
    assert.equal(snapshots, 0);
    assert.ok(segments >= WRITES / 3, `${segments} segments`);
  }
});
