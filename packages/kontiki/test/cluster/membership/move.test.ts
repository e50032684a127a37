import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { kontiki } from '#src/cli/cli.test-support.js';
import { RaftClient } from '#src/client/index.js';
import { createGroup } from '#src/protocol/group.js';
import { RaftGroupId } from '#src/protocol/ids.js';
import { parsePeers } from '#src/protocol/peer-syntax.js';
import { temporaryFolder } from '#src/runtime/vfs/temporary-folder.test-support.js';
import { RaftServer } from '#src/server/index.js';
import { eventually, findFreePorts } from '#src/testing/index.js';
import { bytes, RecordingStateMachine } from '#src/testing/recording-state-machine.js';

const GROUP_ID = RaftGroupId.parse('moved-test-group');
const IDS = ['n0', 'n1', 'n2'];

/** Servers on the directories in `folder`, and a client. */
async function run(folder: string, peers: string, ids = IDS) {
  const group = createGroup(GROUP_ID, parsePeers(peers));
  const warnings: string[] = [];
  const log = (level: string, text: string) => void (level === 'warn' && warnings.push(text));
  const machines = ids.map(() => new RecordingStateMachine());
  const servers = ids.map((id, i) =>
    RaftServer.create({
      id,
      group,
      stateMachine: machines[i]!,
      logger: { isEnabled: () => true, log },
      options: { 'raft.server.storage.dir': join(folder, id) },
    }),
  );
  await Promise.all(servers.map((server) => server.start()));
  const client = RaftClient.create({ group });
  return {
    complaints: warnings.filter((text) => text.includes('kontiki storage move')),
    async write(text: string, count: number) {
      await client.io().send(bytes(text));
      await eventually('all have applied it', () =>
        machines.every((m) => m.applied.length === count),
      );
      return machines[0]!.applied;
    },
    async [Symbol.asyncDispose]() {
      await client.close();
      await Promise.all(servers.map((server) => server.close()));
    },
  };
}

test('a group warns of changed addresses at start, and uses them after a move', async (t) => {
  const folder = await temporaryFolder(t);
  const ports = await findFreePorts(6);
  const peersFrom = (first: number) => IDS.map((id, i) => `${id}:127.0.0.1:${ports[first + i]}`);
  const [before, after] = [peersFrom(0).join(), peersFrom(3).join()];
  {
    await using group = await run(folder, before);
    await group.write('a', 1);
  }
  {
    await using group = await run(folder, after);
    assert.equal(group.complaints.length, 3);
  }
  const move = (id: string, ...more: string[]) =>
    kontiki('storage', 'move', join(folder, id), '--peers', after, ...more);
  const planned = await move('n0');
  assert.match(planned.out, new RegExp(`^n1 moves from .*:${ports[1]} to .*:${ports[4]}$`, 'm'));
  assert.match(planned.err, /nothing was changed/);
  // Leave out the directory of n2.
  for (const id of ['n0', 'n1']) assert.equal((await move(id, '--yes')).code, 0);
  {
    await using group = await run(folder, after);
    assert.equal(group.complaints.length, 1);
    assert.deepEqual(await group.write('b', 2), ['a', 'b']);
  }
  await using group = await run(folder, after, ['n1', 'n2']);
  assert.deepEqual(group.complaints, []);
  assert.deepEqual(await group.write('c', 3), ['a', 'b', 'c']);
});
