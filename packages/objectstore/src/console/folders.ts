/** Deletes, undeletes and reads whole folders, a page at a time. Each key is decided by itself. */
import type { ArchiveEntry, BatchRequest, BatchResult, Selection } from 'kontiki-console';
import type { ClusterClient } from '../client/cluster-client.js';
import { planUndeletion } from '../client/keys/undeletion.js';
import { itemsOf } from '../client/pages.js';
import { loopSize } from '../common/loop-size.js';
import { pacer } from '../common/time.js';
import { forVersion } from '../model/access/actions.js';
import { fromErrorRecord, isStoreError, StoreError } from '../model/errors.js';
import type { KeyInfo, KeySummary } from '../model/namespace.js';
import type { Deleted, KeyToDelete, Page } from '../rpc/api/om-api.js';
import { type Authorizer, type Found, listingValues } from './authorizer.js';
import type { Content } from './content.js';

const KEYS_PER_PAGE = loopSize(500, 3);
const DIRECTORIES_PER_CALL = loopSize(100, 2);
/** A cursor is this, or a space and the last key. */
const DIRECTORIES = 'directories';

/** The empty path is the whole bucket. */
const isFolder = (path: string): boolean => path === '' || path.endsWith('/');

type Cluster = Pick<ClusterClient, 'om' | 'runtime'>;
type Failure = BatchResult['failures'][number];

export class Folders {
  readonly #cluster: Cluster;
  readonly #access: Authorizer;

  constructor(cluster: Cluster, access: Authorizer) {
    this.#cluster = cluster;
    this.#access = access;
  }

  async change({ action, bucket, path, cursor = ' ' }: BatchRequest): Promise<BatchResult> {
    const found = await this.#access.lookUp({ bucket });
    const after = cursor.slice(1);
    if (action === 'undelete') return await this.#undelete(found, path, after);
    if ((action === 'purge' || action === 'empty') && found.bucket.versioning !== undefined) {
      return await this.#purge(found, path, after);
    }
    if (action === 'hide' && found.bucket.versioning !== 'enabled') {
      const what = 'the bucket does not keep versions, so this could not be undone';
      throw new StoreError('PreconditionFailed', `${what}: look at it again`);
    }
    if (!isFolder(path)) return { ...(await this.#delete(found, [{ key: path }])), next: null };
    if (cursor === DIRECTORIES) return await this.#removeDirectories(found, path);
    const { items, isTruncated } = await this.#list(found, path, after);
    const result = await this.#delete(
      found,
      items.map(({ key }) => ({ key })),
    );
    if (isTruncated) return { ...result, next: ` ${items.at(-1)?.key}` };
    return { ...result, next: found.bucket.layout === 'flat' ? null : DIRECTORIES };
  }

  /** `current` gives the key's present rights, since an archive may take hours. */
  async read(
    { bucket, prefix, names }: Selection,
    current: () => Promise<Content>,
    signal: AbortSignal,
  ): Promise<AsyncIterable<ArchiveEntry>> {
    const found = await this.#access.lookUp({ bucket });
    const paths = [...new Set(names)].sort().map((name) => prefix + name);
    this.#access.noteObjects(paths.map((objectName) => ({ objectName })));
    for (const path of paths)
      if (path.endsWith('/')) this.#authorizeListing('ListBucket', found, path);
    const keysOf = (path: string) =>
      path.endsWith('/')
        ? itemsOf<KeySummary>((last) => this.#list(found, path, last?.key ?? ''))
        : [{ key: path }];
    async function entryOf(key: string): Promise<ArchiveEntry> {
      signal.throwIfAborted();
      try {
        const content = await (await current()).download({ bucket, key }, signal);
        return { key, modifiedMs: content.modifiedMs, content };
      } catch (error) {
        if (!isStoreError(error, 'AccessDenied', 'NoSuchKey', 'NotSupported')) throw error;
        return { key, problem: error.message };
      }
    }
    return (async function* () {
      for (const path of paths) for await (const { key } of keysOf(path)) yield await entryOf(key);
    })();
  }

  #authorizeListing(
    action: 'ListBucket' | 'ListBucketVersions',
    { bucket }: Found,
    prefix: string,
  ): void {
    this.#access.authorize(action, { bucket, ...listingValues(prefix, KEYS_PER_PAGE) });
  }

  #list(found: Found, prefix: string, after: string): Promise<Page<KeySummary>> {
    this.#authorizeListing('ListBucket', found, prefix);
    return this.#cluster.om.call('listKeys', { ...found.ref, prefix, after, limit: KEYS_PER_PAGE });
  }

  async #undelete(found: Found, path: string, after: string): Promise<BatchResult> {
    this.#authorizeListing('ListBucketVersions', found, path);
    const args = { ...found.ref, prefix: path, after, limit: KEYS_PER_PAGE };
    const plan = planUndeletion(await this.#cluster.om.call('listVersions', args));
    const isWhole = isFolder(path);
    const markers = isWhole ? [...plan.markers.values()].flat() : (plan.markers.get(path) ?? []);
    const { done, failures } = await this.#delete(found, markers);
    if (plan.buried !== undefined && (isWhole || plan.buried === path)) {
      failures.push({
        key: plan.buried,
        message: 'It has too many delete markers. Restore a version.',
      });
    }
    return { done, failures, next: isWhole && plan.after !== undefined ? ` ${plan.after}` : null };
  }

  /** A step takes whole keys, unless one key has more versions than a page. */
  async #purge(found: Found, path: string, after: string): Promise<BatchResult> {
    this.#authorizeListing('ListBucketVersions', found, path);
    const args = { ...found.ref, prefix: path, after, limit: KEYS_PER_PAGE };
    const page = await this.#cluster.om.call('listVersions', args);
    const items = page.items.filter(({ key }) => isFolder(path) || key === path);
    const cutKey = page.isTruncated ? items[page.items.length - 1]?.key : undefined;
    const whole = items.filter(({ key }) => key !== cutKey);
    // The newest version goes last, so that an interruption makes no older one current.
    const chosen = whole.length > 0 ? whole : items.slice(1);
    const versions = chosen.map(({ key, versionId }) => ({ key, versionId }));
    const { done, failures } = await this.#delete(found, versions);
    if (cutKey === undefined) return { done, failures, next: null };
    // A key counts in the step that deletes its last version.
    if (whole.length === 0 && failures.length === 0)
      return { done: 0, failures, next: ` ${after}` };
    return { done, failures, next: ` ${versions.at(-1)?.key}` };
  }

  /** Deepest first, and none that has a file: the access key may have no right to that. */
  async #removeDirectories(found: Found, path: string): Promise<BatchResult> {
    this.#authorizeListing('ListBucket', found, path);
    const way = found.bucket.layout === 'flat' ? [] : [path];
    for (let removed = 0; way.length > 0 && removed < DIRECTORIES_PER_CALL; ) {
      const [child] = await this.#firstIn(found, way.at(-1) as string);
      if (child?.isDirectory) {
        way.push(`${child.key}/`);
        continue;
      }
      const key = way.pop() as string;
      if (key === '') break;
      const { failures } = await this.#delete(found, [{ key }]);
      if (failures.length > 0) return { done: 0, failures, next: null };
      removed++;
    }
    return { done: 0, failures: [], next: way.length > 0 ? DIRECTORIES : null };
  }

  #firstIn({ ref }: Found, folder: string): Promise<readonly KeyInfo[]> {
    const args = { ...ref, key: folder.slice(0, -1), limit: 1, withBlocks: false };
    return this.#cluster.om.call('listDirectory', args).then(
      ({ items }) => items,
      (error) => (isStoreError(error, 'NoSuchKey') ? [] : Promise.reject(error)),
    );
  }

  async #delete(
    { bucket, ref }: Found,
    wanted: readonly KeyToDelete[],
  ): Promise<{ done: number; failures: Failure[] }> {
    const { om, runtime } = this.#cluster;
    const refusals = new Map<string, string>();
    const pace = pacer(runtime);
    for (const { key, versionId } of wanted) {
      const { isAllowed, reason } = this.#access.decide(forVersion('DeleteObject', versionId), {
        bucket,
        key,
        values: { 's3:VersionId': versionId },
      });
      if (!isAllowed) refusals.set(key, reason);
      await pace();
    }
    const keys = wanted.filter(({ key }) => !refusals.has(key));
    const objectOf = ({ key, versionId }: KeyToDelete, error?: string) => ({
      objectName: key,
      versionId,
      error,
    });
    const refused = wanted.filter(({ key }) => refusals.has(key));
    this.#access.noteObjects(refused.map((one) => objectOf(one, 'AccessDenied')));
    let results: readonly Deleted[] = [];
    try {
      const args = { ...ref, keys, owner: this.#access.key.user };
      if (keys.length > 0) ({ results } = await om.call('deleteKeys', args));
    } finally {
      // A call that has failed may still have deleted them.
      this.#access.noteObjects(keys.map((one, at) => objectOf(one, results[at]?.error?.reason)));
    }
    const done = new Set<string>();
    for (const [at, { key }] of keys.entries()) {
      const { existed, error } = results[at] ?? {};
      if (error !== undefined) refusals.set(key, fromErrorRecord(error).message);
      else if (existed) done.add(key);
    }
    for (const key of refusals.keys()) done.delete(key);
    return { done: done.size, failures: [...refusals].map(([key, message]) => ({ key, message })) };
  }
}
