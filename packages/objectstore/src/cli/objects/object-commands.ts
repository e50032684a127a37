import { once } from 'node:events';
import { type Command, Option } from 'commander';
import { badArgument } from 'kontiki/cli';
import { basename } from 'kontiki/internal';
import type { ListEntry, ObjectStore } from '../../client/object-store.js';
import { parseBucket, parseKeyPath } from '../../client/paths.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import type { BucketInfo, BucketLayout } from '../../model/namespace.js';
import { parseRedundancy } from '../../model/redundancy.js';
import { pairs } from '../arguments.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { ProgressBar, printJson, printResult, printTable, sizeText } from '../output.js';
import {
  getFolder,
  hasKeysBelow,
  putFolder,
  type RemoteFolder,
  removeFolder,
} from './folder-commands.js';
import {
  checkIsFolder,
  contentTypeOf,
  isUsableName,
  openSource,
  save,
  targetOf,
} from './transfers.js';

type RecursiveFlags = ClientFlags & { readonly recursive?: boolean };
type GetFlags = RecursiveFlags & { readonly versionId?: string };
interface PutFlags extends RecursiveFlags {
  readonly followLinks?: boolean;
  readonly contentType?: string;
  readonly metadata?: readonly (readonly [string, string])[];
  readonly ifMissing?: boolean;
}

const PATH_HELP = 'BUCKET/KEY, or /VOLUME/BUCKET/KEY';

export function addObjectCommands(program: Command): void {
  clientCommand(program, 'put', 'upload a file or a folder')
    .argument('<file>', 'a file, a folder with --recursive, or - for standard input')
    .argument('<path>', `${PATH_HELP}; the file's name is added after a final slash`)
    .option('-r, --recursive', 'upload what the folder holds, to keys below KEY/')
    .option('--follow-links', 'with --recursive, upload what symbolic links point to')
    .option('--content-type <type>', "the media type (default: by the name's extension)")
    .option('--metadata <name=value>', 'user metadata; may be repeated', pairs)
    .option('--if-missing', 'fail if the key exists')
    .action(put);
  clientCommand(program, 'get', 'download a key or a folder')
    .argument('<path>', PATH_HELP)
    .argument('[file]', 'a file, a directory, or - for standard output')
    .option('-r, --recursive', 'download all keys below KEY/ into the directory')
    .option('--version-id <id>', 'an older version')
    .action(get);
  clientCommand(program, 'ls', 'list buckets or keys')
    .argument('[path]', 'BUCKET/PREFIX; / lists the volumes, and /VOLUME its buckets')
    .option('-r, --recursive', 'list all keys below the prefix')
    .action(ls);
  clientCommand(program, 'rm', 'delete a key or a folder')
    .argument('<path>', PATH_HELP)
    .option('-r, --recursive', 'also delete all keys below KEY/')
    .action(remove);
  const layout = new Option('--layout <layout>', '`directories` is for ofs://');
  clientCommand(program, 'mb', 'create a bucket, and its volume if that is missing')
    .argument('<bucket>', 'BUCKET, or /VOLUME/BUCKET')
    .addOption(layout.choices(['flat', 'directories']).default('flat'))
    .option('--redundancy <policy>', "its own policy, such as rs-2-1 (default: the cluster's)")
    .action(makeBucket);
  clientCommand(program, 'rb', 'delete an empty bucket')
    .argument('<bucket>', 'BUCKET, or /VOLUME/BUCKET')
    .action((path: string, flags: ClientFlags) =>
      withStore(flags, async (store, signal) => {
        await store.deleteBucket(bucketOf(path), { signal });
        printResult<'rb'>(flags, { bucket: path }, `deleted the bucket ${path}`);
      }),
    );
}

function bucketOf(path: string): string {
  const { bucket, key } = parseKeyPath(path);
  if (key !== '') throw badArgument(`${path} names a key: write BUCKET or /VOLUME/BUCKET`);
  return bucket;
}

function keyOf(path: string): { bucket: string; key: string } {
  const parsed = parseKeyPath(path);
  if (parsed.key === '')
    throw badArgument(`${path} names no key: write ${PATH_HELP}, or add --recursive`);
  return parsed;
}

function withFolder(
  path: string,
  flags: ClientFlags,
  body: (remote: RemoteFolder) => Promise<void>,
): Promise<void> {
  const parsed = parseKeyPath(path);
  return withStore(flags, (store, signal) => body({ store, ...parsed, json: flags.json, signal }));
}

async function put(file: string, path: string, flags: PutFlags): Promise<void> {
  if (new Map(flags.metadata).size < (flags.metadata?.length ?? 0)) {
    throw badArgument('--metadata has a name twice: give each name once');
  }
  if (flags.followLinks && !flags.recursive) throw badArgument('--follow-links needs --recursive');
  const options = {
    contentType: flags.contentType,
    metadata: flags.metadata && Object.fromEntries(flags.metadata),
    ifNoneMatch: flags.ifMissing ? '*' : undefined,
  };
  if (flags.recursive) {
    await checkIsFolder(file);
    const followsLinks = flags.followLinks === true;
    return await withFolder(path, flags, (to) => putFolder(to, file, options, followsLinks));
  }
  const { bucket, key: given } = parseKeyPath(path);
  const isFolder = given === '' || given.endsWith('/');
  if (isFolder && file === '-') throw badArgument(`${path} names no key: write ${PATH_HELP}`);
  const key = isFolder ? given + basename(file) : given;
  options.contentType ??= (await contentTypeOf(file)) ?? (await contentTypeOf(key));
  await withStore(flags, async (store, signal) => {
    const { body, size } = await openSource(file);
    const bar = new ProgressBar('uploading');
    const written = await store
      .put(bucket, key, body, {
        ...options,
        size,
        signal,
        onProgress: ({ bytes, totalBytes }) => bar.update(bytes, totalBytes),
      })
      .finally(() => bar.end());
    printResult<'put'>(
      flags,
      { bucket, key, ...written },
      `stored ${bucket}/${key} (${sizeText(written.size)})`,
    );
  });
}

/** The folder that `get --recursive` fills. By default it is named as the remote one. */
function targetFolderOf(path: string, given: string | undefined, flags: GetFlags): string {
  if (flags.versionId !== undefined) throw badArgument('--version-id is for a single key');
  if (given === '-')
    throw badArgument('--recursive cannot write to standard output: name a folder');
  const name = given ?? basename(path);
  if (given !== undefined || isUsableName(name)) return name;
  throw badArgument(`${path} does not end in a usable folder name: name the folder`);
}

async function get(path: string, given: string | undefined, flags: GetFlags): Promise<void> {
  if (flags.recursive) {
    const folder = targetFolderOf(path, given, flags);
    return await withFolder(path, flags, (remote) => getFolder(remote, folder));
  }
  const { bucket, key } = keyOf(path);
  const file = await targetOf(key, given);
  if (file === '-' && flags.json) throw badArgument('with --json, name a file for the bytes');
  await withStore(flags, async (store, signal) => {
    const bar = new ProgressBar('downloading');
    const opening = store.get(bucket, key, {
      signal,
      versionId: flags.versionId,
      onProgress:
        file === '-' ? undefined : ({ bytes, totalBytes }) => bar.update(bytes, totalBytes),
    });
    const download = await opening.catch(async (error) => {
      if (!isStoreError(error, 'NoSuchKey', 'NotAFile')) throw error;
      if (!(await hasKeysBelow(store, bucket, key, signal))) throw error;
      throw new StoreError(error.reason, `${path} is a folder: add --recursive`, { cause: error });
    });
    await save(download, file).finally(() => bar.end());
    const { size, etag, versionId } = download.info;
    const text = `saved ${file} (${sizeText(size)})`;
    if (file !== '-') printResult<'get'>(flags, { bucket, key, file, size, etag, versionId }, text);
  });
}

function ls(path: string | undefined, flags: RecursiveFlags): Promise<void> {
  const volume = /^\/([^/]+)\/?$/.exec(path ?? '')?.[1];
  if (flags.recursive && (path === undefined || path === '/' || volume !== undefined)) {
    throw badArgument('--recursive lists the keys of one bucket: name it');
  }
  return withStore(flags, async (store, signal) => {
    if (path === '/') {
      for (const one of await store.listVolumes({ signal }))
        printResult<'ls /'>(flags, one, `/${one.name}`);
    } else if (path === undefined || volume !== undefined) {
      await listBuckets(store, volume, flags);
    } else {
      const { bucket, key: prefix } = parseKeyPath(path);
      const delimiter = flags.recursive ? '' : '/';
      for await (const entry of store.list(bucket, { prefix, delimiter, signal })) {
        printResult<'ls BUCKET'>(flags, entry, entryText(entry));
        if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain', { signal });
      }
    }
  });
}

async function listBuckets(
  store: ObjectStore,
  volume: string | undefined,
  flags: ClientFlags,
): Promise<void> {
  const buckets = await store.listBuckets(volume);
  if (flags.json) for (const bucket of buckets) printJson<'ls, mb'>(bucket);
  else printTable(buckets.map(bucketRow));
}

function bucketRow({ name, keyCount, usedBytes, link }: BucketInfo): string[] {
  const usage = [`${keyCount} keys`, sizeText(usedBytes)];
  if (link === undefined) return [name, ...usage, ''];
  const what = `link to /${link.source.volume}/${link.source.bucket}`;
  return link.real === undefined ? [name, '', '', `broken ${what}`] : [name, ...usage, what];
}

function entryText(entry: ListEntry): string {
  if (entry.isPrefix) return `${' '.repeat(33)}${entry.key}`;
  const time = new Date(entry.modifiedMs).toISOString().replace(/\.\d+Z$/, 'Z');
  return `${time} ${sizeText(entry.size).padStart(10)}  ${entry.key}`;
}

function remove(path: string, flags: RecursiveFlags): Promise<void> {
  if (flags.recursive) return withFolder(path, flags, removeFolder);
  const { bucket, key } = keyOf(path);
  return withStore(flags, async (store, signal) => {
    if (!(await store.delete(bucket, key, { signal }))) {
      throw new StoreError('NoSuchKey', `there is no key ${path}; for a prefix, add --recursive`);
    }
    printResult<'rm'>(flags, { bucket, key, deleted: 1 }, 'deleted 1 key');
  });
}

function makeBucket(
  path: string,
  flags: ClientFlags & { layout: BucketLayout; redundancy?: string },
): Promise<void> {
  const redundancy = flags.redundancy === undefined ? undefined : parseRedundancy(flags.redundancy);
  const bucket = bucketOf(path);
  return withStore(flags, async (store, signal) => {
    const create = () => store.createBucket(bucket, { layout: flags.layout, redundancy, signal });
    const info = await create().catch(async (error) => {
      if (!isStoreError(error, 'NoSuchVolume')) throw error;
      await store.createVolume(parseBucket(bucket).volume, { signal });
      return await create();
    });
    printResult<'ls, mb'>(flags, info, `created the bucket ${bucket}`);
  });
}
