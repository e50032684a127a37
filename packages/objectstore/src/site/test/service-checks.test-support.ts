/** What a copy must do at any S3 service. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { S3 } from '@aws-sdk/client-s3';
import { eventually } from 'kontiki/testing';
import { inParallel } from '../../common/tasks.js';
import { bytesOf } from '../../minio/test/content.test-support.js';
import { Outgoing } from '../../node/outgoing/outgoing.js';
import { WAIT_MS } from '../../node/test/cluster.test-support.js';
import type { SiteAccess } from '../../rpc/api/site-api.js';
import { machineFileSystem } from '../../rpc/file-system.js';
import { targetOpener } from '../targets/open-target.js';
import { KEY, MIB, objectsIn, sites, verify } from './stores.test-support.js';

export interface Service extends AsyncDisposable {
  readonly endpoint: string;
  readonly credentials: { readonly id: string; readonly secret: string };
  readonly region: string;
}

function clientOf({ endpoint, region, credentials: { id, secret } }: Service): S3 {
  const credentials = { accessKeyId: id, secretAccessKey: secret };
  const requestHandler = { httpAgent: { keepAlive: false } };
  return new S3({ endpoint, region, credentials, forcePathStyle: true, requestHandler });
}

async function namesIn(s3: S3, Bucket: string, Prefix: string, hasVersions: boolean) {
  const found = hasVersions
    ? (await s3.listObjectVersions({ Bucket, Prefix })).Versions
    : (await s3.listObjectsV2({ Bucket, Prefix })).Contents;
  return (found ?? []).map(({ Key }) => Key!);
}

async function checkListing(access: SiteAccess): Promise<void> {
  const target = await targetOpener(machineFileSystem(), new Outgoing({ variables: {} }))(access);
  const { signal } = new AbortController();
  const names = Array.from({ length: 1010 }, (_, n) => `many/${String(n).padStart(4, '0')}`);
  const options = { signal, pace: async () => undefined };
  await inParallel(names, 8, (name) => target.put(name, Buffer.from(name), options));
  for (const [after, from] of [
    [undefined, 0],
    ['many/100', 1000],
  ] as const) {
    const listed: string[] = [];
    for await (const page of target.list('many/', signal, after))
      listed.push(...page.map(({ name }) => name));
    assert.deepEqual(listed, names.slice(from));
  }
}

async function checkCopy(service: Service, Bucket: string, hasVersions: boolean): Promise<void> {
  await using world = sites();
  const { endpoint, credentials, region } = service;
  const access = { url: `${endpoint}/${Bucket}/a/copy`, key: KEY, credentials, region };
  const source = await world.start('source', { buckets: ['data'] });
  const { site } = source.client.admin;
  const wrong = { ...credentials, secret: 'wrong-secret' };
  await assert.rejects(site.set({ ...access, credentials: wrong }), /Check the access key/);
  const objects = { large: bytesOf(20 * MIB, 'large'), small: bytesOf(70_000, 'small') };
  await site.set({ ...access, everyMs: 1000, keepMs: 10_000 });
  await site.sync();
  for (const [key, bytes] of Object.entries(objects)) await source.client.put('data', key, bytes);
  await site.sync();
  assert.deepEqual(await objectsIn(access, 'data'), objects);
  assert.equal((await verify(access)).isLatestWhole, true);
  const standby = await world.start('standby');
  await standby.client.admin.site.follow(access);
  assert.ok(objects.large.equals(await standby.client.getBytes('data', 'large')));
  for (const key of Object.keys(objects)) await source.client.delete('data', key);
  const s3 = clientOf(service);
  const isEmpty = async () =>
    (await namesIn(s3, Bucket, 'a/copy/packs/', hasVersions)).length === 0;
  await eventually('the packs expire', isEmpty, WAIT_MS);
  await standby.client.admin.site.sync();
  assert.equal(await standby.client.head('data', 'small'), undefined);
  await checkListing({ ...access, url: `${endpoint}/${Bucket}/listing` });
}

/** Somebody who has the store's credentials tries to destroy each file of the copy. */
async function checkLock(service: Service): Promise<void> {
  await using world = sites();
  const { endpoint, credentials, region } = service;
  const [s3, Bucket] = [clientOf(service), 'locked'];
  const access = { url: `${endpoint}/${Bucket}`, key: KEY, credentials, region };
  const source = await world.start('source', { buckets: ['data'] });
  const { site } = source.client.admin;
  await source.client.put('data', 'old', 'from before the attack');
  await site.set({ ...access, keepMs: 600_000, isLocked: true });
  await site.sync();
  await site.set({ ...access, keepMs: 3_600_000 });
  const isExtended = async () => ((await site.sync()).lockedUntilMs ?? 0) > Date.now() + 3_600_000;
  await eventually('the locks are extended', isExtended, WAIT_MS);
  await world.stop(source);
  const { Versions = [] } = await s3.listObjectVersions({ Bucket });
  const [pack] = Versions.filter(({ Key }) => Key!.startsWith('packs/'));
  const { Retention } = await s3.getObjectRetention({ Bucket, Key: pack!.Key });
  assert.ok(Retention!.RetainUntilDate!.getTime() > Date.now() + 3_600_000);
  for (const [at, { Key, VersionId }] of Versions.entries()) {
    if (Key!.startsWith('probes/')) continue;
    await assert.rejects(s3.deleteObject({ Bucket, Key, VersionId }), Key);
    if (at % 3 !== 0) await s3.putObject({ Bucket, Key, Body: 'pay us' });
    if (at % 3 !== 1 || Key === 'format') await s3.deleteObject({ Bucket, Key });
  }
  assert.equal((await verify(access)).isLatestWhole, true);
  const restored = await world.start('restored');
  await restored.client.admin.site.follow(access);
  assert.equal(`${await restored.client.getBytes('data', 'old')}`, 'from before the attack');
}

/** Each service has a bucket `plain`, and may not allow the creation of others. */
export function checkService(name: string, hasLocks: boolean, start: () => Promise<Service>): void {
  test(`${name} as the target`, async (t) => {
    await using service = await start();
    const s3 = clientOf(service);
    await t.test('a copy is restored, and expires', () => checkCopy(service, 'plain', false));
    await t.test('a lock is refused in a bucket that does not enforce it', async () => {
      await using world = sites();
      const { endpoint, credentials, region } = service;
      const access = { url: `${endpoint}/plain/unlocked`, key: KEY, credentials, region };
      const { client } = await world.start('source');
      await assert.rejects(client.admin.site.set({ ...access, isLocked: true }), /has object lock/);
    });
    if (!hasLocks) return;
    await s3.createBucket({ Bucket: 'versions' });
    await s3.putBucketVersioning({
      Bucket: 'versions',
      VersioningConfiguration: { Status: 'Enabled' },
    });
    await t.test('expiry leaves no versions', () => checkCopy(service, 'versions', true));
    await s3.createBucket({ Bucket: 'locked', ObjectLockEnabledForBucket: true });
    await t.test('a locked copy survives an attack', () => checkLock(service));
  });
}
