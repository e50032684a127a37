/** `put`, `get` and `rm` with `--recursive`. A folder in a bucket is all keys below `KEY/`. */
import type { PutOptions } from '../../client/object-options.js';
import type { ObjectStore } from '../../client/object-store.js';
import { StoreError } from '../../model/errors.js';
import type { JsonOutputs } from '../json-outputs.js';
import { printJson, printLine, sizeText } from '../output.js';
import { runBatch, type Task } from './batch.js';
import { type SourceEntry, walkFolder } from './source-folder.js';
import { TargetFolder } from './target-folder.js';
import { contentTypeOf, openSource } from './transfers.js';

const PARALLEL_TRANSFERS = 8;
const PARALLEL_DELETES = 64;

/** A folder in a bucket, and what a command needs to work on it. */
export interface RemoteFolder {
  readonly store: ObjectStore;
  readonly bucket: string;
  /** With or without a final slash; empty for the whole bucket. */
  readonly key: string;
  readonly json: boolean | undefined;
  readonly signal: AbortSignal;
}

const prefixOf = (key: string): string => (key === '' || key.endsWith('/') ? key : `${key}/`);

const counted = (count: number, noun: string): string =>
  `${count} ${noun}${count === 1 ? '' : 's'}`;

export async function hasKeysBelow(
  store: ObjectStore,
  bucket: string,
  key: string,
  signal: AbortSignal,
): Promise<boolean> {
  return !(await store.list(bucket, { prefix: prefixOf(key), signal }).next()).done;
}

/** Runs transfers. Each passes `record` its result: a line of JSON, and part of the summary. */
function transferAll(
  { json, signal }: RemoteFolder,
  verb: string,
  place: string,
  tasks: (record: (result: JsonOutputs['put --recursive' | 'get']) => void) => AsyncIterable<Task>,
): Promise<void> {
  let files = 0;
  let bytes = 0;
  const all = tasks((result) => {
    files += 1;
    bytes += result.size;
    if (json) printJson<'put --recursive' | 'get'>(result);
  });
  const summarize = (): void => {
    if (!json) printLine(`${verb} ${counted(files, 'file')} (${sizeText(bytes)}) in ${place}`);
  };
  return runBatch(all, { verb, parallel: PARALLEL_TRANSFERS, json, signal, summarize });
}

/** Uploads what `folder` holds. An empty folder becomes an empty key with a final slash. */
export async function putFolder(
  remote: RemoteFolder,
  folder: string,
  options: PutOptions,
  followsLinks: boolean,
): Promise<void> {
  const { store, bucket, signal } = remote;
  const prefix = prefixOf(remote.key);
  // A missing bucket is one failure, not one for each file.
  await store.getBucket(bucket, { signal });
  const upload = async (entry: SourceEntry) => {
    if (entry.kind === 'unusable') throw entry.error;
    const { file, name } = entry;
    if (entry.kind === 'empty-folder') {
      await store.put(bucket, `${prefix}${name}/`, '', { signal });
      return undefined;
    }
    const key = prefix + name;
    const contentType = options.contentType ?? (await contentTypeOf(file));
    const { body, size } = await openSource(file);
    const written = await store.put(bucket, key, body, { ...options, contentType, size, signal });
    return { bucket, key, file, ...written };
  };
  await transferAll(remote, 'stored', `${bucket}/${prefix}`, async function* (record) {
    for await (const entry of walkFolder(folder, followsLinks)) {
      const run = async (): Promise<void> => {
        const result = await upload(entry);
        if (result !== undefined) record(result);
      };
      yield { subject: { file: entry.file }, run };
    }
  });
}

/** Downloads all keys below the remote folder into `folder`, which is created if it is missing. */
export async function getFolder(remote: RemoteFolder, folder: string): Promise<void> {
  const { store, bucket, signal } = remote;
  const prefix = prefixOf(remote.key);
  if (!(await hasKeysBelow(store, bucket, prefix, signal)) && prefix !== '') {
    const what = `there is no key below ${bucket}/${prefix}`;
    throw new StoreError('NoSuchKey', `${what}; for a single key, leave out --recursive`);
  }
  const target = new TargetFolder(folder);
  await transferAll(remote, 'saved', folder, async function* (record) {
    for await (const entry of store.list(bucket, { prefix, signal })) {
      const { key } = entry;
      const name = key.slice(prefix.length);
      const isFolder = entry.isPrefix || entry.isDirectory || (key.endsWith('/') && !entry.size);
      const run = async (): Promise<void> => {
        if (isFolder) return name === '' ? undefined : target.makeFolder(name.replace(/\/$/, ''));
        const result = { size: 0, etag: '', versionId: '' };
        const file = await target.save(name, async () => {
          const download = await store.get(bucket, key, { signal });
          const { size, etag, versionId } = download.info;
          Object.assign(result, { size, etag, versionId });
          return download;
        });
        record({ bucket, key, file, ...result });
      };
      yield { subject: { key }, run };
    }
  });
}

/** Deletes the key and all below it. A directory counts as one key. */
export async function removeFolder(remote: RemoteFolder): Promise<void> {
  const { store, bucket, key: root, json, signal } = remote;
  const delimiter = (await store.getBucket(bucket, { signal })).layout === 'directories' ? '/' : '';
  let deleted = 0;
  const remove = async (key: string): Promise<void> => {
    if (await store.delete(bucket, key, { recursive: true, signal })) deleted += 1;
  };
  async function* tasks(): AsyncGenerator<Task> {
    // In a versioned bucket, deleting a name that is no key would add a delete marker.
    if (root !== '' && (delimiter !== '' || (await store.head(bucket, root, { signal })))) {
      let removal: Promise<void> | undefined;
      yield { subject: { key: root }, run: () => (removal = remove(root)) };
      // A directory takes its keys with it, so the listing waits. The task reports a failure.
      await removal?.catch(() => undefined);
    }
    for await (const entry of store.list(bucket, { prefix: prefixOf(root), delimiter, signal })) {
      const key = entry.isPrefix ? entry.key.slice(0, -1) : entry.key;
      if (key !== root) yield { subject: { key }, run: () => remove(key) };
    }
  }
  const summarize = (): void => {
    if (json) printJson<'rm'>({ bucket, key: root, deleted });
    else printLine(`deleted ${counted(deleted, 'key')}`);
  };
  await runBatch(tasks(), { verb: 'deleted', parallel: PARALLEL_DELETES, json, signal, summarize });
}
