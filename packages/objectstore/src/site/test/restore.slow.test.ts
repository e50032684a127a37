import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { join } from 'kontiki/internal';
import { eventually } from 'kontiki/testing';
import { bytesOf, clientOf } from '../../minio/test/content.test-support.js';
import type { EmbeddedStore } from '../../node/embedded.js';
import { QUICK, untilHealthy, WAIT_MS } from '../../node/test/cluster.test-support.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import { fill, KEY, MIB, objectsIn, repliesOf, sites, verify } from './stores.test-support.js';

const textOf = async ({ client }: EmbeddedStore, key: string) =>
  `${await client.getBytes('data', key)}`;
const codesOf = async ({ client }: EmbeddedStore) =>
  (await client.admin.status()).findings
    .map(({ code }) => code)
    .filter((code) => code?.startsWith('Site'));

async function primary(world: ReturnType<typeof sites>, options = {}) {
  const store = await world.start('primary', { buckets: ['data'] });
  await store.client.put('data', 'first', 'one');
  await store.client.admin.site.set({ ...world.access, everyMs: 86_400_000, ...options });
  await store.client.admin.site.sync();
  return store;
}

test('a store made from a point answers as its source did, under another master key', async () => {
  await using world = sites();
  // The promoted store would move a point's inline bytes to a new block, and rightly send that.
  const settings = { ...QUICK.om.settings, maxInlineBytes: 0 };
  const source = await world.start('source', { om: { ...QUICK.om, settings } });
  await source.client.admin.site.set({ ...world.access, everyMs: 1000 });
  await source.client.admin.site.sync();
  await fill(source);
  const upload = await source.client.createMultipartUpload('plain', 'sealed-parts', {
    encrypt: true,
  });
  await upload.putPart(1, bytesOf(5 * MIB + 3, 'one'));
  await upload.putPart(2, bytesOf(99, 'two'));
  await upload.complete();
  await source.client.admin.site.sync();
  const expected = await repliesOf(source);
  await world.stop(source);

  const restored = await world.start('restored');
  await restored.client.admin.site.follow(world.access);
  assert.deepEqual(await repliesOf(restored), expected);
  await restored.client.admin.site.promote();
  const packs = world.files('packs/');
  await restored.client.admin.site.sync();
  assert.deepEqual(world.files('packs/'), packs, 'the promoted store sends no block again');
  assert.deepEqual(await repliesOf(restored), expected);
  await untilHealthy(restored.client, 1);
  assert.deepEqual((await verify(world.access)).damaged, []);

  const plain = await objectsIn(world.access, 'plain');
  for await (const { key } of restored.client.list('plain')) {
    assert.deepEqual(plain[key], await restored.client.getBytes('plain', key), key);
  }
  assert.deepEqual(await objectsIn(world.access, 'tree', 'c'), {
    'c/': 'directory',
    'c/one': Buffer.from('changed'),
  });
  for (const name of world.files()) {
    assert.doesNotMatch(
      readFileSync(join(world.access.url, name), 'latin1'),
      /second|reader-secret/,
      name,
    );
  }
});

test('a block that is longer than a pack is copied and restored as one', async () => {
  await using world = sites();
  const source = await world.start('source', {
    buckets: ['data'],
    transfer: { blockBytes: 64 * MIB },
  });
  const bytes = bytesOf(36 * MIB, 'long');
  await source.client.put('data', 'long', bytes);
  await source.client.admin.site.set(world.access);
  await source.client.admin.site.sync();
  assert.equal(world.files('packs/').length, 3);
  const restored = await world.start('restored');
  await restored.client.admin.site.follow(world.access);
  assert.ok(bytes.equals(await restored.client.getBytes('data', 'long')));
  assert.ok(bytes.equals((await objectsIn(world.access, 'data'))['long'] as Buffer));
});

test('a round sends what has changed, also after a restart', async () => {
  await using world = sites();
  let store = await primary(world);
  for (let n = 0; n < 20; n++) await store.client.put('data', 'busy', `version ${n}`);
  await world.stop(store);
  const before = world.files();
  store = await world.start('primary');
  await store.client.admin.site.sync();
  const added = world.files().filter((name) => !before.includes(name));
  assert.equal(added.filter((name) => name.startsWith('packs/')).length, 1);
  assert.deepEqual(
    added.filter((name) => /^points\/.*\/\d+-0-/.test(name)),
    [],
    'no base',
  );
  assert.equal(`${(await objectsIn(world.access, 'data'))['busy']}`, 'version 19');
  await store.client.rename('data', 'busy', 'moved');
  const packs = world.files('packs/');
  await store.client.admin.site.sync();
  assert.deepEqual(world.files('packs/'), packs);
});

test('a store goes back to an earlier time, and the later writes stay in the copy', async () => {
  await using world = sites();
  const store = await primary(world);
  const { site } = store.client.admin;
  await store.client.admin.createAccessKey({ id: 'stolen', user: 'admin' });
  await site.sync();
  const atMs = Date.now();
  await store.client.put('data', 'first', 'ruined');
  await store.client.put('data', 'later', 'two');
  await store.client.admin.revokeAccessKey('stolen');
  await assert.rejects(site.follow({ ...world.access, atMs }), /takes writes.*--hand-over/);
  const { history } = await site.sync({ handsOver: true });
  await assert.rejects(store.client.put('data', 'refused', 'x'), { reason: 'AccessDenied' });
  await assert.rejects(site.follow({ ...world.access, atMs }), /would replace all content.*--yes/);
  await assert.rejects(
    site.follow({ ...world.access, atMs: 5, discards: true }),
    /no point up to 1970/,
  );
  await site.follow({ ...world.access, atMs, discards: true });
  const { isFrozen, revivedKeys } = await site.promote();
  assert.deepEqual([isFrozen, revivedKeys], [true, ['stolen']]);
  assert.equal(await textOf(store, 'first'), 'one');
  assert.equal(await store.client.head('data', 'later'), undefined);
  await site.sync();
  assert.deepEqual(Object.keys(await objectsIn(world.access, 'data')), ['first']);
  assert.equal(`${(await objectsIn(world.access, 'data', '', { history }))['later']}`, 'two');
  await store.client.admin.unfreeze();
  await untilHealthy(store.client, 1);
});

test('no earlier point drops a version under compliance retention', async () => {
  await using world = sites();
  const store = await primary(world);
  const { site } = store.client.admin;
  const s3 = clientOf(store.endpoint);
  await s3.createBucket({ Bucket: 'locked', ObjectLockEnabledForBucket: true });
  const lock = {
    ObjectLockMode: 'COMPLIANCE',
    ObjectLockRetainUntilDate: new Date('2200-01-01'),
  } as const;
  await s3.putObject({ Bucket: 'locked', Key: 'old', Body: 'old', ...lock });
  await site.sync();
  const beforeMs = Date.now();
  await s3.putObject({ Bucket: 'locked', Key: 'new', Body: 'new', ...lock });
  await site.sync();
  const betweenMs = Date.now();
  await s3.deleteObject({ Bucket: 'locked', Key: 'old' });
  s3.destroy();
  await site.sync({ handsOver: true });
  const follow = (atMs: number) => site.follow({ ...world.access, atMs, discards: true });
  await assert.rejects(follow(beforeMs), /would drop or unlock locked\/new.*2200-01-01/);
  assert.equal(`${await store.client.getBytes('locked', 'new')}`, 'new');
  await follow(betweenMs);
  assert.equal(`${await store.client.getBytes('locked', 'old')}`, 'old');
  await assert.rejects(follow(beforeMs), /compliance/);
  await site.promote({ isAsIs: true });
  await store.client.admin.unfreeze();
  await untilHealthy(store.client, 1);
});

test('a fail-over makes the old primary read-only, and the way back loses nothing', async () => {
  await using world = sites();
  const first = await primary(world);
  await first.client.put('data', 'large', bytesOf(MIB, 'large'));
  await first.client.updateBucket('data', { set: { versioning: 'enabled' } });
  await first.client.admin.site.sync();
  let second = await world.start('second');
  await second.client.admin.site.follow(world.access);
  await world.stop(second);
  second = await world.start('second', { buckets: ['extra'] });
  const s3 = clientOf(second.endpoint);
  await assert.rejects(s3.putObject({ Bucket: 'data', Key: 'k', Body: 'x' }), {
    name: 'AccessDenied',
    message: /read-only standby/,
  });
  s3.destroy();
  await second.client.admin.site.promote();
  const stray = await first.client.put('data', 'stray', 'at the old site');
  const own = await second.client.put('data', 'own', 'at the new site');
  assert.ok(Number.parseInt(own.versionId, 16) > Number.parseInt(stray.versionId, 16) + 2 ** 39);
  await second.client.admin.site.sync();
  const { role, history } = await first.client.admin.site.sync();
  assert.equal(role, 'retired');
  assert.deepEqual(await codesOf(first), ['SiteRetired']);
  assert.ok((await objectsIn(world.access, 'data', 'stray', { history }))['stray']);

  const { movedBytes } = await first.client.admin.site.follow({ ...world.access, discards: true });
  assert.equal(movedBytes, Buffer.byteLength('at the new site'));
  await second.client.put('data', 'last', 'just before');
  await second.client.admin.site.sync({ handsOver: true });
  assert.equal((await first.client.admin.site.promote()).isFrozen, false);
  assert.deepEqual(
    [await textOf(first, 'own'), await textOf(first, 'last')],
    ['at the new site', 'just before'],
  );
  await first.client.put('data', 'home', 'again');
  await untilHealthy(first.client, 1);
});

test('a drill leaves the copy and the primary alone', async () => {
  await using world = sites();
  const store = await primary(world);
  await store.client.admin.putWebhook({ name: 'hook', url: 'http://127.0.0.1:9/unused' });
  const notifications = [{ id: 'all', webhook: 'hook', events: ['s3:ObjectCreated:*'] }];
  await store.client.updateBucket('data', { set: { notifications } });
  await store.client.admin.site.sync();
  const drill = await world.start('drill');
  await drill.client.admin.site.follow(world.access);
  await drill.client.admin.site.promote({ detaches: true });
  await drill.client.put('data', 'tried', 'x');
  const { site, webhooks } = await drill.client.admin.status();
  assert.deepEqual([site, webhooks?.[0]?.backlog], [undefined, 0]);
  assert.deepEqual(await codesOf(drill), ['SiteDetached']);
  assert.equal((await store.client.admin.site.sync()).role, 'primary');
  assert.equal(world.files('histories/').length, 1);
});

test('a wrong key, place or store is refused with its cause, and changes nothing', async () => {
  await using world = sites();
  const store = await primary(world);
  const other = await world.start('other', { buckets: ['mine'] });
  const { site } = other.client.admin;
  const files = world.files();
  const wrongKey = { ...world.access, key: Buffer.alloc(32).toString('base64') };
  await assert.rejects(site.set(wrongKey), /copy key does not open/);
  await assert.rejects(site.follow(wrongKey), /copy key does not open/);
  await assert.rejects(site.set({ ...world.access, key: 'short' }), /not 32 bytes/);
  await assert.rejects(site.set(world.access), /not from this store.*--yes/);
  await assert.rejects(
    site.follow({ ...world.access, discards: true }),
    /buckets that are not from the copy/,
  );
  const at = (name: string) => ({ key: KEY, url: join(world.root, name) });
  await assert.rejects(site.set(at('absent')), /absent cannot be used: ENOENT/);
  await assert.rejects(site.follow(at('absent')), /there is no copy at/);
  await assert.rejects(site.set(at('other/copy')), /belongs to the store itself/);
  mkdirSync(at('used').url);
  await assert.rejects(site.set({ ...at('used'), isLocked: true }), /a folder cannot lock/);
  writeFileSync(join(at('used').url, 'photo.jpg'), '');
  await assert.rejects(site.set(at('used')), /not empty: it has photo.jpg/);
  await assert.rejects(
    site.set({ ...at('used'), everyMs: 10 }),
    /everyMs: it must be from 1 second/,
  );
  await assert.rejects(site.sync(), /keeps no copy/);
  await assert.rejects(store.client.admin.site.promote(), /no standby/);
  assert.deepEqual(world.files(), files);
  assert.equal(await site.status(), undefined);

  await store.client.put('data', 'sealed', 'x', { encrypt: true });
  await store.client.admin.site.sync();
  const keyless = await world.start('keyless', { masterKeys: [] });
  await assert.rejects(
    keyless.client.admin.site.follow(world.access),
    /needs one too.*--master-key-file/,
  );
});

test('a drive that is not mounted gets no file, and the copy goes on when it is back', async () => {
  await using world = sites();
  const store = await primary(world);
  const { url } = world.access;
  const { completeMs } = (await store.client.admin.site.status())!;
  renameSync(url, `${url}.away`);
  mkdirSync(url);
  await store.client.put('data', 'second', 'two');
  await assert.rejects(store.client.admin.site.sync(), /there is no copy at.*mounted/);
  await assert.rejects(store.client.admin.site.sync({ handsOver: true }), /there is no copy/);
  await assert.rejects(store.client.admin.site.set(world.access), /has vanished.*mounted.*--yes/);
  assert.deepEqual([world.files(), await codesOf(store)], [[], ['SiteFailing']]);
  const status = await store.client.admin.site.status();
  assert.deepEqual([status?.completeMs, status?.role], [completeMs, 'primary']);
  rmSync(url, { recursive: true });
  renameSync(`${url}.away`, url);
  await store.client.admin.site.sync();
  assert.deepEqual(await codesOf(store), []);
  assert.deepEqual(Object.keys(await objectsIn(world.access, 'data')), ['first', 'second']);
});

test('a flipped bit costs the objects of its segment, and both sides name them', async () => {
  await using world = sites();
  const store = await world.start('source', {
    buckets: ['data'],
    transfer: { blockBytes: 65_536 },
  });
  await store.client.put('data', 'a-single', bytesOf(65_536, 'a'));
  await store.client.put('data', 'b-whole', bytesOf(65_536, 'b'));
  await store.client.put('data', 'c-list', bytesOf(3 * 65_536, 'c'));
  await store.client.admin.site.set(world.access);
  await store.client.admin.site.sync();
  const [pack] = world.files('packs/');
  for (const at of [100, 3.5 * 65_536]) world.flip(pack!, at);
  assert.equal((await verify(world.access, false)).isLatestWhole, true);
  const { damaged, isLatestWhole } = await verify(world.access);
  assert.deepEqual([isLatestWhole, damaged[0]?.keys], [false, ['data/a-single', 'data/c-list']]);
  const restored = await world.start('restored');
  const { lacking, completeMs } = await restored.client.admin.site.follow(world.access);
  assert.deepEqual([lacking?.keys, completeMs], [['data/a-single', 'data/c-list'], undefined]);
  assert.deepEqual(await restored.client.getBytes('data', 'b-whole'), bytesOf(65_536, 'b'));
  assert.deepEqual(await codesOf(restored), ['SiteLacksObjects']);
  const drill = await world.start('drill');
  await drill.client.admin.site.follow(world.access);
  const promotion = await drill.client.admin.site.promote({ detaches: true });
  assert.deepEqual([promotion.lacking, promotion.completeMs], [lacking, undefined]);
  await assert.rejects(drill.client.getBytes('data', 'a-single'), /was restored lacks the bytes/);

  for (const at of [100, 3.5 * 65_536]) world.flip(pack!, at);
  assert.equal((await restored.client.admin.site.follow(world.access)).lacking, undefined);
  assert.deepEqual(await restored.client.getBytes('data', 'c-list'), bytesOf(3 * 65_536, 'c'));
  await untilHealthy(restored.client, 1);
});

test("a store refuses its own bucket, and two stores do not keep each other's copies", async () => {
  await using world = sites();
  const [one, two] = [
    await world.start('one', { buckets: ['vault'] }),
    await world.start('two', { buckets: ['vault'] }),
  ];
  const at = ({ endpoint, config }: EmbeddedStore) => ({
    url: `${endpoint}/vault/copy`,
    key: KEY,
    credentials: { id: config.credentials.accessKeyId, secret: config.credentials.secretAccessKey },
  });
  await assert.rejects(one.client.admin.site.set(at(one)), /bucket of this very store/);
  await one.client.admin.site.set({ ...at(two), everyMs: 1000 });
  await one.client.admin.site.sync();
  await assert.rejects(
    one.client.admin.site.set({ ...at(one), credentials: undefined }),
    /needs an access key/,
  );
  await two.client.admin.site.set(at(one));
  // Either store may be the first to get a file of its own copy.
  const hasFound = async ({ client }: EmbeddedStore) =>
    /own copy.*without end.*--except/.test(`${(await client.admin.site.status())?.failure}`);
  await eventually(
    'the loop is found',
    async () => (await hasFound(one)) || (await hasFound(two)),
    WAIT_MS,
  );
});

test('names that an intruder has added keep nobody from a point', async () => {
  await using world = sites();
  const store = await primary(world);
  await store.client.put('data', 'second', 'two');
  await store.client.admin.site.sync();
  await world.stop(store);
  const [base] = world.files('points/');
  const folder = base!.slice(0, base!.lastIndexOf('/'));
  for (const name of [`${folder}/9999999999-0-0-0`, `${base}0`])
    writeFileSync(join(world.access.url, name), 'pay us');
  await assert.rejects(objectsIn(world.access, 'data'), /corrupt.*--at/);
  const { atMs } = (await verify(world.access)).newestWhole!;
  const found = await objectsIn(world.access, 'data', '', { atMs });
  assert.deepEqual(Object.keys(found), ['first', 'second']);
});

test('a store that follows its copy gets back the blocks that it has lost', async () => {
  await using world = sites();
  const store = await primary(world);
  const { admin } = store.client;
  const bytes = bytesOf(MIB, 'large');
  await store.client.put('data', 'large', bytes);
  await admin.site.sync();
  const { blocks } = await admin.cluster.om.call('getKey', {
    ...{ volume: 's3v', bucket: 'data', key: 'large' },
    withBlocks: true,
  });
  await admin.cluster.om.call('recordLostBlocks', { blocks });
  await admin.site.sync({ handsOver: true });
  const { movedBytes } = await admin.site.follow({ ...world.access, discards: true });
  assert.equal(movedBytes, MIB);
  assert.ok(bytes.equals(await store.client.getBytes('data', 'large')));
});

test('a store that has moved inline bytes since its hand-over can follow its copy', async () => {
  await using world = sites();
  const om = { settings: { ...QUICK.om.settings, inlineDelayMs: 3_600_000 } };
  const store = await world.start('primary', { buckets: ['data'], om });
  const { site, cluster } = store.client.admin;
  const ref = { volume: 's3v', bucket: 'data', key: 'tiny', withBlocks: true };
  const s3 = clientOf(store.endpoint);
  await eventually('the OM takes inline bytes', async () => {
    await s3.putObject({ Bucket: 'data', Key: 'tiny', Body: 'bytes' });
    const { blocks } = await cluster.om.call('getKey', { ...ref, ...CURRENT });
    return blocks[0]?.inline !== undefined;
  });
  s3.destroy();
  await site.set({ ...world.access, everyMs: 86_400_000 });
  await site.sync({ handsOver: true });
  // A client of Ozone reads like this.
  assert.equal((await cluster.om.call('getKey', ref)).blocks[0]?.inline, undefined);
  assert.equal((await site.follow({ ...world.access, discards: true })).role, 'standby');
  assert.equal(await textOf(store, 'tiny'), 'bytes');
});

test('a first copy shows its progress, and resumes after a restart', async () => {
  await using world = sites();
  // Two such blocks do not fit into one pack.
  const [count, size] = [10, 9 * MIB];
  const options = { buckets: ['data'], transfer: { blockBytes: 16 * MIB } };
  let store = await world.start('source', options);
  const bytesAt = (n: number) => Buffer.alloc(size, `object ${n}`);
  for (let n = 0; n < count; n++) await store.client.put('data', `${n}`, bytesAt(n));
  const untilLeft = (packs: number) =>
    eventually(
      `the status reports that at most ${packs} packs are left`,
      async () => {
        const { leftBytes = 0, completeMs } = (await store.client.admin.status()).site!;
        assert.equal(completeMs, undefined);
        return leftBytes > 0 && leftBytes <= packs * size && leftBytes;
      },
      WAIT_MS,
    );
  await store.client.admin.site.set({ ...world.access, bytesPerSecond: size });
  assert.ok((await untilLeft(count)) > 2 * size);
  // At most five packs are examined and not recorded yet, so three of these eight are recorded.
  await untilLeft(2);
  await world.stop(store);
  assert.deepEqual(world.files('points/'), []);

  store = await world.start('source', options);
  await untilLeft(2);
  const { movedBytes, leftBytes } = await store.client.admin.site.sync();
  assert.ok(movedBytes < (count - 3) * size + MIB, `${movedBytes} bytes were sent`);
  assert.equal(leftBytes, undefined);
  const found = await objectsIn(world.access, 'data');
  for (let n = 0; n < count; n++) assert.ok(bytesAt(n).equals(found[n] as Buffer), `${n}`);
});

test('the copy of one disk is restored into four disks with an erasure code', async () => {
  await using world = sites();
  const source = await world.start('source');
  await fill(source);
  await source.client.admin.site.set(world.access);
  await source.client.admin.site.sync();
  const expected = await repliesOf(source);
  await world.stop(source);

  const disks = ['a', 'b', 'c', 'd'].map((name) => join(world.root, name));
  const scm = { settings: { ...QUICK.scm.settings, unprotectedCloseMs: 500 } };
  const shape = { disks, redundancy: 'rs-2-2', scm } as const;
  const restored = await world.start('restored', shape);
  const { admin } = restored.client;
  await admin.site.follow(world.access);
  await admin.site.promote();
  const { bytes } = await admin.fsck();
  await eventually(
    'all blocks are erasure-coded',
    async () => {
      const { codedBytes = 0, unconverted } = (await admin.status()).storage?.redundancy ?? {};
      return codedBytes >= bytes && unconverted === 0;
    },
    WAIT_MS,
  );
  assert.deepEqual(await repliesOf(restored), expected);
  await untilHealthy(restored.client, 1);
  await world.stop(restored);

  rmSync(disks[0]!, { recursive: true });
  assert.deepEqual(await repliesOf(await world.start('restored', shape)), expected);
});
