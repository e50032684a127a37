import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { addressOf } from '../model/address.js';
import type { ControlRequest } from '../rpc/control/control-protocol.js';
import { DOWN } from './fake-group.test-support.js';
import { copyAt, roleFolder } from './folder.test-support.js';
import { MemberRepair } from './member-repair.js';
import { corruption } from './records.js';

const cause = corruption('db', 'a bit has flipped');
const nodeOf = (id: string) => ({ id, address: `${id}:9000` });
const peerOf = (id: string) => ({ id, address: addressOf(`${id}:9000`, 'omRaft') });

/** The member `a` of a group that it founded with `b`. Only `c` answers as a leader. */
async function setUp(t: TestContext, mayRebuild = true) {
  const { folder, storage, runtime, open } = roleFolder(t);
  const steps: string[] = [];
  const nextPage = copyAt(5);
  const send = async (address: string, { method }: ControlRequest) => {
    if (method === 'getMembers' && address !== 'c:9000') throw DOWN;
    if (method === 'startCopy') steps.push(`copy ${address}`);
    return method === 'continueCopy' ? await nextPage() : {};
  };
  const rebuilds = {
    signal: new AbortController().signal,
    onStart: (_: Error, members: string[]) => void steps.push(`among ${members}`),
  };
  const context = {
    node: nodeOf('a'),
    founders: ['a', 'b'].map(nodeOf),
    directory: folder,
    databaseEngine: storage.engine,
    runtime,
    logger: NULL_LOGGER,
    connections: { send },
    rebuilds: mayRebuild ? rebuilds : undefined,
  };
  const state = { database: await open({ directory: `${folder}/open` }), appliedIndex: 0 };
  const repair = new MemberRepair('om', context as never, { state: () => state, voters: () => [] });
  const rebuild = (cur?: object) => {
    const raft = {
      readConfiguration: async () => cur && { configuration: { cur } },
      persistFetching: async (isFetching: boolean) => void steps.push(`fetching ${isFetching}`),
    };
    return repair.rebuild(cause, raft as never, { index: 0, isEmptied: false });
  };
  return { repair, steps, rebuild };
}

test('a rebuild copies the leader of the stored members, or else a founder', async (t) => {
  const stored = await setUp(t);
  await stored.rebuild({ voters: ['a', 'b', 'c'].map(peerOf), listeners: [peerOf('d')] });
  const all = 'among a:9000,b:9000,c:9000,d:9000';
  assert.deepEqual(stored.steps, [all, 'copy c:9000', 'fetching true']);
  const founded = await setUp(t);
  await founded.rebuild();
  assert.deepEqual(founded.steps, ['among a:9000,b:9000', 'copy b:9000', 'fetching true']);
});

test('a member that may not rebuild fails with the corruption', async (t) => {
  await assert.rejects((await setUp(t, false)).rebuild(), cause);
});

test("a node gives no digest in another member's name", async (t) => {
  const { repair } = await setUp(t);
  assert.deepEqual(repair.getDigest({ nodeId: 'a', index: 1 }), { state: 'pending' });
  assert.deepEqual(repair.getDigest({ nodeId: 'b', index: 1 }), { state: 'none' });
});
