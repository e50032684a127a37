import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Database } from '../../db/database.js';
import { ManualRuntime } from '../../db/manual-runtime.test-support.js';
import { RowStamps } from '../../db/row-stamps.js';
import { storageOf } from '../../db/storage.js';
import { table } from '../../db/types.js';
import { Channel } from '../../rpc/channel.js';
import type { ControlHandler } from '../../rpc/control/control-protocol.js';
import { KeptLookups } from './kept-lookups.js';
import { lookUpFor } from './lookup-host.js';
import type { MainApi, ThreadApi } from './protocol.js';

const ROWS = table<object>('r');
const OTHERS = table<object>('s');

type Api = Pick<MainApi, 'control' | 'lookUp'>;

interface Args {
  readonly volume?: string;
  readonly bucket?: string;
  readonly key?: string;
  readonly withoutBucket?: boolean;
  readonly accessKeyId?: string;
  readonly withoutUsage?: boolean;
  readonly scans?: boolean;
  readonly moreRows?: number;
}

/** A member whose lookup gives a row. `calls` has what the member was asked. */
function memberOf(database: Database) {
  const calls: string[] = [];
  const asked: string[] = [];
  const nothing = async (): Promise<void> => undefined;
  const member = { barrier: nothing, beforeKey: nothing };
  const dispatch: ControlHandler = async ({ method, args, onRead }) => {
    calls.push(method);
    if (method === 'catchUp') return await member.barrier();
    const { volume, bucket, withoutBucket, key, accessKeyId, scans, moreRows = 0 } = args as Args;
    asked.push([accessKeyId, key].join());
    if (key !== undefined) await member.beforeKey();
    return await database.read(async (reader) => {
      const accessKey = accessKeyId && (await reader.load(OTHERS, accessKeyId));
      for (let n = 0; n < moreRows; n++) await reader.load(OTHERS, `${n}`);
      const row = key && (await reader.load(ROWS, key));
      if (scans || accessKeyId === 'scanning') await reader.scan(OTHERS).next();
      const ofBucket = bucket && !withoutBucket && { bucket: `${volume}/${bucket}` };
      return { accessKey, ...ofBucket, key: row && { blocks: [], ...row } };
    }, onRead);
  };
  return { calls, asked, member, dispatch };
}

/** A thread and such a member. */
async function setUp(t: TestContext) {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-kept-'));
  const runtime = new ManualRuntime();
  const stamps = new RowStamps();
  const database = await Database.open({
    directory: join(folder, 'db'),
    format: { name: 'test', version: 1 },
    storage: storageOf(),
    runtime,
    stamps,
    onFailure: () => undefined,
  });
  t.after(() => database.close().then(() => rm(folder, { recursive: true })));
  const { calls, asked, member, dispatch } = memberOf(database);
  const common = { timers: runtime.timers, onFailure: assert.ifError };
  const main = new Channel<Api, ThreadApi>({
    ...common,
    post: (batch) => channel.receive(batch),
    handlers: {
      control: async (request) => ({ result: await dispatch(request) }),
      lookUp: (lookup) =>
        lookUpFor({ dispatch, omStamps: stamps, datanode: () => undefined }, lookup),
    },
  });
  const channel: Channel<unknown, Api> = new Channel<unknown, Api>({
    ...common,
    post: (batch) => main.receive(batch),
    handlers: {},
  });
  const onPlaces = (): void => undefined;
  const lookups = new KeptLookups({
    parse: (args) => args,
    channel,
    runtime,
    stamps: stamps.memory,
    onPlaces,
  });
  return {
    database,
    runtime,
    calls,
    asked,
    member,
    grant: (id: string, role: string) => database.write((tx) => tx.put(OTHERS, id, { role })),
    async readAs(accessKeyId: string, key: string) {
      const args = { accessKeyId, key, withoutUsage: true };
      const reply = await lookups.lookUp({ service: 'om', method: 'lookup', requestId: '', args });
      return [reply.accessKey?.role, reply.key?.size];
    },
    async bucketOf(volume: string, bucket: string) {
      const args = { volume, bucket, accessKeyId: 'ann', key: 'a', withoutUsage: true };
      return (await lookups.lookUp({ service: 'om', method: 'lookup', requestId: '', args }))
        .bucket;
    },
    put: (key: string, row: object) => database.write((tx) => tx.put(ROWS, key, row)),
    async sizeOf(key: string, more?: Omit<Args, 'key'>): Promise<number | undefined> {
      const args = { key, ...more };
      const reply = await lookups.lookUp({ service: 'om', method: 'lookup', requestId: '', args });
      return (reply as { key?: { size: number } }).key?.size;
    },
  };
}

test('the repeated lookups of one tick cost the member one barrier (O-115)', async (t) => {
  const { put, sizeOf, calls, database } = await setUp(t);
  put('a', { size: 1 });
  const both = () => Promise.all([sizeOf('a'), sizeOf('b')]);
  assert.deepEqual(await both(), [1, undefined]);
  put('c', { size: 3 });
  database.write((tx) => tx.put(OTHERS, 'a', {}));
  await database.flush();
  assert.deepEqual(await both(), [1, undefined]);
  assert.deepEqual(calls, ['lookup', 'lookup', 'catchUp']);
});

test('a row that is added, changed or deleted outdates its lookups (O-115a)', async (t) => {
  const { put, sizeOf, calls, database } = await setUp(t);
  assert.equal(await sizeOf('a'), undefined);
  for (const size of [1, 2]) {
    put('a', { size });
    assert.equal(await sizeOf('a'), size);
  }
  database.write((tx) => tx.delete(ROWS, 'a'));
  assert.equal(await sizeOf('a'), undefined);
  assert.deepEqual(calls, ['lookup', 'lookup', 'lookup', 'lookup']);
});

test('a write that the member applies during the barrier is seen (O-115)', async (t) => {
  const { put, sizeOf, member } = await setUp(t);
  put('a', { size: 1 });
  await sizeOf('a');
  member.barrier = async () => put('a', { size: 2 });
  assert.equal(await sizeOf('a'), 2);
});

test('a lookup does not share a barrier that began before it (O-115)', async (t) => {
  const { put, sizeOf, member, calls } = await setUp(t);
  put('a', { size: 1 });
  await sizeOf('a');
  let second: Promise<number | undefined> | undefined;
  member.barrier = async () => {
    member.barrier = async () => put('a', { size: 2 });
    second = sizeOf('a');
  };
  await sizeOf('a');
  assert.equal(await second, 2);
  assert.equal(calls.filter((method) => method === 'catchUp').length, 2);
});

test('after a barrier that fails, the member gets the lookup itself (O-115)', async (t) => {
  const { sizeOf, member, calls } = await setUp(t);
  await sizeOf('a');
  member.barrier = () => Promise.reject(new Error('there is no leader'));
  await sizeOf('a');
  assert.deepEqual(calls, ['lookup', 'catchUp', 'lookup']);
});

test('a database that is closed outdates every lookup (O-115a)', async (t) => {
  const { sizeOf, database } = await setUp(t);
  await sizeOf('a');
  await database.close();
  await assert.rejects(sizeOf('a'), { reason: 'Closed' });
});

test('a database that has failed outdates every lookup (O-115a)', async (t) => {
  const { sizeOf, database } = await setUp(t);
  await sizeOf('a');
  database.condemn('the other members have other rows');
  await assert.rejects(sizeOf('a'), { reason: 'Corrupt' });
});

test('a lookup with a scan, an open file or too many rows is not kept (O-115b)', async (t) => {
  const { put, sizeOf, calls } = await setUp(t);
  put('open', { size: 1, openId: 7 });
  for (let round = 0; round < 2; round++) {
    await sizeOf('a', { scans: true });
    await sizeOf('open');
    await sizeOf('a', { moreRows: 100 });
  }
  assert.deepEqual(calls, Array(6).fill('lookup'));
});

test('keys share the common part of their lookups, and users share a key (O-115d)', async (t) => {
  const { put, grant, readAs, asked } = await setUp(t);
  grant('ann', 'admin');
  grant('bob', 'reader');
  put('a', { size: 1 });
  put('b', { size: 2 });
  assert.deepEqual(await readAs('ann', 'a'), ['admin', 1]);
  assert.deepEqual(await readAs('ann', 'b'), ['admin', 2]);
  assert.deepEqual(await readAs('bob', 'a'), ['reader', 1]);
  assert.deepEqual(await readAs('eve', 'a'), [undefined, 1]);
  grant('ann', 'reader');
  assert.deepEqual(await readAs('ann', 'a'), ['reader', 1]);
  assert.deepEqual(asked, ['ann,', ',a', ',b', 'bob,', 'eve,', 'ann,']);
});

test('each bucket has a common part of its own (O-115d)', async (t) => {
  const { bucketOf } = await setUp(t);
  const found = [await bucketOf('v', 'a'), await bucketOf('v', 'b'), await bucketOf('w', 'a')];
  assert.deepEqual(found, ['v/a', 'v/b', 'w/a']);
});

test('a common part is kept also with the longest policies (O-115d)', async (t) => {
  const { put, grant, readAs, asked } = await setUp(t);
  put('a', { size: 1 });
  for (const length of [33_000, 400_000]) {
    grant('ann', '.'.repeat(length));
    for (let round = 0; round < 3; round++) await readAs('ann', 'a');
  }
  assert.deepEqual(asked, ['ann,', ',a', 'ann,']);
});

test('many access keys drive out no kept key (O-115d)', async (t) => {
  const { sizeOf, readAs, asked } = await setUp(t);
  await sizeOf('kept');
  await Promise.all(Array.from({ length: 600 }, (_, n) => readAs(`${n}`.padEnd(32_000, '.'), 'a')));
  asked.length = 0;
  await sizeOf('kept');
  assert.deepEqual(asked, []);
});

test('a change of the common part is seen while a key is looked up (O-115d)', async (t) => {
  const { put, grant, readAs, member } = await setUp(t);
  grant('ann', 'admin');
  put('kept', { size: 1 });
  await readAs('ann', 'kept');
  member.barrier = async () => grant('ann', 'reader');
  assert.deepEqual(await readAs('ann', 'kept'), ['reader', 1]);
  member.beforeKey = async () => {
    grant('ann', 'revoked');
    put('secret', { size: 2 });
  };
  assert.deepEqual(await readAs('ann', 'secret'), ['revoked', 2]);
});

test('without stamps for the common part, the member gets the whole lookup (O-115d)', async (t) => {
  const { put, grant, readAs, asked } = await setUp(t);
  grant('scanning', 'admin');
  put('a', { size: 1 });
  assert.deepEqual(await readAs('scanning', 'a'), ['admin', 1]);
  assert.deepEqual(asked, ['scanning,', 'scanning,a']);
});

test('a reply that is not used for two minutes is dropped', async (t) => {
  const { sizeOf, calls, runtime } = await setUp(t);
  await Promise.all([sizeOf('used'), sizeOf('unused')]);
  await runtime.advance(90_000);
  await sizeOf('used');
  await runtime.advance(30_000);
  await sizeOf('used');
  await sizeOf('unused');
  assert.deepEqual(calls.slice(2), ['catchUp', 'catchUp', 'lookup']);
});

test('during a scan, few lookups are kept, but one that was outdated is kept again', async (t) => {
  const { put, sizeOf, calls } = await setUp(t);
  const lookupsFor = async (keys: readonly string[]) => {
    calls.length = 0;
    await Promise.all(keys.map((key) => sizeOf(key)));
    return calls.filter((method) => method === 'lookup').length;
  };
  // The cache has room for about 500 of these.
  const keysFrom = (first: number, count: number) =>
    Array.from({ length: count }, (_, n) => `${first + n}`.padEnd(32_000, '.'));
  await lookupsFor(keysFrom(0, 400));
  await sizeOf('changing');
  await lookupsFor(keysFrom(400, 200));
  await lookupsFor(keysFrom(600, 100));
  const repeated = await lookupsFor(keysFrom(600, 100));
  assert.ok(repeated > 75 && repeated < 100, `${repeated}`);
  for (const size of [1, 2, 3]) {
    put('changing', { size });
    assert.deepEqual([await lookupsFor(['changing']), await lookupsFor(['changing'])], [1, 0]);
  }
});
