/** Stores in this process, and a folder for their copy. */
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { createConsoleLogger, nodeRuntime } from 'kontiki';
import { join } from 'kontiki/internal';
import {
  bucketRepliesOf,
  bytesOf,
  clientOf,
  fillObjects,
  objectRepliesOf,
  ROOT,
} from '../../minio/test/content.test-support.js';
import {
  type EmbeddedStore,
  type ObjectStoreOptions,
  startObjectStore,
} from '../../node/embedded.js';
import { Outgoing } from '../../node/outgoing/outgoing.js';
import { QUICK } from '../../node/test/cluster.test-support.js';
import type { SiteAccess } from '../../rpc/api/site-api.js';
import { machineFileSystem } from '../../rpc/file-system.js';
import { Copy } from '../format/copy.js';
import { PointRows } from '../format/point-rows.js';
import { chainOf, requirePoint } from '../format/points.js';
import { objectsOf } from '../offline/objects.js';
import { type DamagedPoint, verifyCopy } from '../offline/verify.js';
import { targetOpener } from '../targets/open-target.js';

export const KEY = Buffer.alloc(32, 'copy').toString('base64');
export const MIB = 1024 * 1024;
const level = process.env['KONTIKI_TEST_LOG'] as 'debug' | undefined;

export function sites() {
  const root = mkdtempSync(join(tmpdir(), 'kontiki-site-'));
  const url = join(root, 'copy');
  const stores = new Set<EmbeddedStore>();
  mkdirSync(url);
  return {
    root,
    access: { url, key: KEY },
    /** The same name starts the same store again. Each has its own master key. */
    async start(name: string, options: ObjectStoreOptions = {}): Promise<EmbeddedStore> {
      const logger = level && { logger: createConsoleLogger({ level }) };
      const own = { directory: join(root, name), accessKey: ROOT, ...logger };
      const store = await startObjectStore({ ...QUICK, ...own, ...options });
      stores.add(store);
      return store;
    },
    async stop(store: EmbeddedStore): Promise<void> {
      stores.delete(store);
      await store.close();
    },
    /** The copy's files below a folder. */
    files: (folder = ''): string[] =>
      readdirSync(url, { recursive: true, encoding: 'utf8' })
        .map((name) => name.replaceAll('\\', '/'))
        .filter(
          (name) =>
            name.startsWith(folder) &&
            statSync(join(url, name), { throwIfNoEntry: false })?.isFile(),
        )
        .sort(),
    flip(name: string, at: number): void {
      const bytes = readFileSync(join(url, name));
      bytes[at]! ^= 1;
      writeFileSync(join(url, name), bytes);
    },
    async [Symbol.asyncDispose]() {
      await Promise.all([...stores].map((store) => store.close()));
      rmSync(root, { recursive: true });
    },
  };
}

export async function openCopy(access: SiteAccess): Promise<Copy> {
  const target = await targetOpener(machineFileSystem(), new Outgoing())(access);
  return await Copy.open({
    target,
    access,
    runtime: nodeRuntime(),
    signal: new AbortController().signal,
  });
}

export async function verify(access: SiteAccess, readsBytes = true) {
  const damaged: DamagedPoint[] = [];
  const options = {
    readsBytes,
    onDamage: (one: DamagedPoint) => damaged.push(one),
    onProgress() {},
  };
  return { ...(await verifyCopy(await openCopy(access), options)), damaged };
}

/** What `site get` would write. */
export async function objectsIn(access: SiteAccess, bucket: string, prefix = '', choice = {}) {
  const copy = await openCopy(access);
  const { point, points } = await requirePoint(copy, choice);
  const rows = await PointRows.open(copy, chainOf(points, point));
  const found: Record<string, Buffer | 'directory'> = {};
  const wanted = { volume: 's3v', bucket, prefix };
  for await (const { key, bytes } of objectsOf(copy, rows, wanted, nodeRuntime().random)) {
    const chunks: Uint8Array[] = [];
    for await (const chunk of bytes?.() ?? []) chunks.push(chunk);
    found[key] = bytes ? Buffer.concat(chunks) : 'directory';
  }
  return found;
}

/** Objects of every kind: versions, locks, parts, encryption, directories and snapshots. */
export async function fill({ endpoint, client }: EmbeddedStore): Promise<void> {
  const s3 = clientOf(endpoint);
  await fillObjects(s3);
  await s3.copyObject({ Bucket: 'plain', Key: 'copied', CopySource: 'plain/parts' });
  const Rules = [
    { ID: 'old', Status: 'Enabled' as const, Filter: { Prefix: 'tmp/' }, Expiration: { Days: 9 } },
  ];
  await s3.putBucketLifecycleConfiguration({ Bucket: 'plain', LifecycleConfiguration: { Rules } });
  s3.destroy();
  await client.put('plain', 'sealed', bytesOf(70_000, 'sealed'), { encrypt: true });
  await client.createBucket('tree', { layout: 'directories' });
  await client.put('tree', 'a/b/one', 'first');
  await client.put('tree', 'a/two', 'second');
  await client.snapshots.create('tree', { name: 'before' });
  await client.put('tree', 'a/b/one', 'changed');
  await client.rename('tree', 'a/b', 'c');
  await client.admin.createAccessKey({
    id: 'reader',
    secret: 'reader-secret',
    user: 'admin',
    isReadOnly: true,
  });
}

/** All that a store with `fill` answers. */
export async function repliesOf({ endpoint, client }: EmbeddedStore) {
  const reader = clientOf(endpoint, 'reader');
  const { KeyCount } = await reader.listObjectsV2({ Bucket: 'plain' });
  reader.destroy();
  return {
    ...(await objectRepliesOf(endpoint, 1000)),
    ...(await bucketRepliesOf(endpoint, ['plain', 'history', 'locked'])),
    KeyCount,
    buckets: await client.listBuckets(),
    keys: await client.admin.listAccessKeys(),
    snapshots: await client.snapshots.list('tree'),
    saved: `${await client.getBytes('tree', '.snapshot/before/a/b/one')}`,
  };
}
