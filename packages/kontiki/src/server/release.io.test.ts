import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { InvalidArgumentError } from '../common/errors.js';
import { AlreadyClosedException } from '../protocol/exceptions.js';
import { createGroup } from '../protocol/group.js';
import { RaftGroupId } from '../protocol/ids.js';
import { createPeer } from '../protocol/peer.js';
import { findFreePorts } from '../testing/process/index.js';
import { RecordingStateMachine } from '../testing/recording-state-machine.js';
import { RaftServer } from './raft-server.js';

const GROUP_ID = RaftGroupId.parse('11111111-2222-4333-8444-555555555555');

function groupOf(...ports: readonly number[]) {
  const peers = ports.map((port, i) => createPeer({ id: `n${i}`, address: `127.0.0.1:${port}` }));
  return createGroup(GROUP_ID, peers);
}

async function temporaryDirectory(t: TestContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'kontiki-release-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

function serverAt(port: number, directory: string): RaftServer {
  return RaftServer.create({
    id: 'n0',
    group: groupOf(port),
    stateMachine: new RecordingStateMachine(),
    options: { 'raft.server.storage.dir': [directory] },
  });
}

test('a server that cannot lock its storage fails to start and leaves its port free', async (t) => {
  const directory = await temporaryDirectory(t);
  const elsewhere = await temporaryDirectory(t);
  const [first = 0, second = 0] = await findFreePorts(2);
  await using owner = serverAt(first, directory);
  await owner.start();
  await assert.rejects(serverAt(second, directory).start(), /is locked/);
  await using next = serverAt(second, elsewhere);
  await next.start();
  assert.equal(next.address.port, second);
});

test('a server must be a member of its given group, but may have no group', () => {
  const create = (id: string, isInGroup: boolean) =>
    RaftServer.create({
      id,
      ...(isInGroup ? { group: groupOf(1) } : {}),
      stateMachine: new RecordingStateMachine(),
    });
  assert.doesNotThrow(() => create('n0', true));
  assert.doesNotThrow(() => create('n0', false));
  assert.doesNotThrow(() => create('n1', false));
  assert.throws(() => create('n1', true), InvalidArgumentError);
  assert.throws(() => create('', true), InvalidArgumentError);
});

for (const when of ['looks for groups', 'opens its group']) {
  test(`a server closed while it ${when} does not start, and releases everything`, async (t) => {
    const directory = await temporaryDirectory(t);
    const [port = 0] = await findFreePorts(1);
    const server = serverAt(port, directory);
    const started = server.start();
    const refused = assert.rejects(started, AlreadyClosedException);
    if (when === 'opens its group') {
      while (server.findDivision(GROUP_ID) === undefined) await setImmediate();
    }
    await server.close();
    await refused;
    assert.equal(server.start(), started);
    await using next = serverAt(port, directory);
    await next.start();
    assert.equal(next.getDivision(GROUP_ID).lifeCycleState, 'RUNNING');
  });
}
