/**
 * The commands of the image's stand-in for `mc`, as spellings of our own. Its script has checked
 * that each alias means this node, and has replaced it with `s3://`.
 */
import { mkdirSync, statSync } from 'node:fs';
import { Argument, Command } from 'commander';
import { badArgument } from 'kontiki/cli';
import { basename, join } from 'kontiki/internal';
import { parseKeyPath } from '../../client/paths.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { isUsableName } from '../objects/transfers.js';
import { printLine } from '../output.js';
import { createProgram } from '../program.js';
import { PERMISSIONS, type Permission, withAnonymous } from './anonymous-policy.js';

const REMOTE = 's3://';

interface BucketFlags extends ClientFlags {
  readonly ignoreExisting?: boolean;
  readonly withVersioning?: boolean;
  readonly withLock?: boolean;
}

type Recursion = { readonly recursive?: boolean };

const isRemote = (path: string): boolean => path.startsWith(REMOTE);

function remoteOf(path: string): { bucket: string; key: string } {
  if (isRemote(path)) return parseKeyPath(path);
  throw badArgument(`${path} begins with no alias: use local, or \`mc alias set\``);
}

function bucketOf(path: string): string {
  const { bucket, key } = remoteOf(path);
  if (key !== '') throw badArgument(`${bucket}/${key} names a key: write ALIAS/BUCKET`);
  return bucket;
}

async function run(command: string, { recursive }: Recursion, ...paths: string[]): Promise<void> {
  const words = [...command.split(' '), ...(recursive ? ['--recursive'] : []), '--', ...paths];
  await createProgram().parseAsync(words, { from: 'user' });
}

function makeBuckets(paths: readonly string[], flags: BucketFlags): Promise<void> {
  const places = paths.map(remoteOf);
  return withStore(flags, async (store, signal) => {
    for (const { bucket, key } of places) {
      const ifMissing = flags.ignoreExisting || key !== '';
      const { objectLock } = await store.createBucket(bucket, { ifMissing, signal });
      if (flags.withVersioning || flags.withLock) {
        const lock = flags.withLock && !objectLock && { objectLock: {} };
        await store.updateBucket(bucket, { set: { versioning: 'enabled', ...lock }, signal });
      }
      const folder = key.replace(/\/?$/, '/');
      if (key !== '' && !(await store.head(bucket, folder, { signal }))) {
        await store.put(bucket, folder, '', { signal });
      }
      printLine(`the bucket ${bucket} is ready`);
    }
  });
}

function list(path: string, flags: Recursion): Promise<void> {
  if (path === REMOTE) return run('ls', flags);
  const { bucket, key } = remoteOf(path);
  return run('ls', flags, `${bucket}/${key}`);
}

/** A folder without a final slash is copied under its name, and one with a slash as its content. */
function folderNameOf(source: string): string {
  const name = basename(source);
  if (source.endsWith('/') || name === '.') return '';
  if (isUsableName(name)) return name;
  throw badArgument(`${source} does not end in a usable name: add a slash to copy its content`);
}

async function copy(paths: readonly string[], { recursive = false }: Recursion): Promise<void> {
  const [sources, given = ''] = [paths.slice(0, -1), paths.at(-1)];
  if (sources.length === 0 || sources.some((one) => isRemote(one) === isRemote(given))) {
    throw badArgument('this mc copies between files and ALIAS/BUCKET: name one on each side');
  }
  const target = recursive || sources.length > 1 ? given.replace(/\/?$/, '/') : given;
  if (isRemote(target)) remoteOf(target);
  for (const source of sources) {
    if (isRemote(source)) {
      if (target.endsWith('/')) mkdirSync(target, { recursive: true });
      await run(
        'get',
        { recursive },
        source,
        recursive ? join(target, folderNameOf(source)) : target,
      );
    } else if (recursive && statSync(source).isDirectory()) {
      await run('put', { recursive }, source, target + folderNameOf(source));
    } else await run('put', {}, source, target);
  }
}

function setAnonymous(permission: Permission, path: string, flags: ClientFlags): Promise<void> {
  const { bucket, key } = remoteOf(path);
  return withStore(flags, async (store, signal) => {
    const { policy: before } = await store.getBucket(bucket, { signal });
    const policy = withAnonymous(before, permission, bucket, key.replace(/\*$/, ''));
    await store.updateBucket(
      bucket,
      policy ? { set: { policy }, signal } : { unset: ['policy'], signal },
    );
    printLine(`access without credentials to ${bucket}/${key} is now: ${permission}`);
  });
}

export function createMcProgram(): Command {
  const mc = new Command('mc').exitOverride().configureOutput({ outputError: () => undefined });
  clientCommand(mc, 'mb <buckets...>', 'create buckets')
    .option('-p, --ignore-existing', 'succeed if a bucket exists')
    .option('--with-versioning', 'turn versioning on')
    .option('-l, --with-lock', 'turn versioning and object lock on')
    .option('--region <name>', 'has no effect, since any region works')
    .action(makeBuckets);
  mc.command('ls <path>').option('-r, --recursive', 'list all keys below the prefix').action(list);
  mc.command('cp <paths...>').option('-r, --recursive', 'copy folders').action(copy);
  const anonymous = mc.command('anonymous');
  clientCommand(anonymous, 'set', 'set what anyone may do')
    .addArgument(new Argument('<permission>').choices(PERMISSIONS))
    .argument('<path>')
    .action(setAnonymous);
  anonymous
    .command('set-json <file> <bucket>')
    .action((file: string, path: string) => run('policy set', {}, bucketOf(path), file));
  anonymous
    .command('get <bucket>')
    .action((path: string) => run('policy show', {}, bucketOf(path)));
  anonymous
    .command('get-json <bucket>')
    .action((path: string) => run('policy show --json', {}, bucketOf(path)));
  return mc;
}
