/** What `server` decides before it starts a node. */
import assert from 'node:assert/strict';
import {
  chmodSync,
  chownSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { createConsoleLogger } from 'kontiki';
import { directoryBuckets } from './directory-buckets.js';
import { groupsToReach, handOver, parseUser, presentOrNew, userFor } from './leave-root.js';
import { withoutMinio } from './minio-arguments.js';
import { parseEnvironmentFile } from './minio-environment.js';
import { foldersOf } from './own-entries.js';
import { certificateOf, listenersOf } from './server-listeners.js';

/** A path that ends with a slash is a directory. */
function treeOf(t: TestContext, ...paths: string[]): string {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-server-'));
  t.after(() => rmSync(folder, { recursive: true }));
  chmodSync(folder, 0o755);
  for (const path of paths) {
    mkdirSync(dirname(join(folder, `${path}x`)), { recursive: true });
    if (!path.endsWith('/')) writeFileSync(join(folder, path), '');
  }
  return folder;
}

function recorder() {
  const lines: string[] = [];
  const logger = createConsoleLogger({ level: 'warn' });
  logger.log = (_, message) => void lines.push(message);
  return { lines, logger };
}

test("MinIO's spellings of `server` become ours, and other commands stay", () => {
  for (const [given, expected] of [
    ['minio server /data', 'server /data'],
    ['minio -S /certs --quiet server /data', 'server -S /certs --quiet /data'],
    ['server -address=:1 -console-address :2 d', 'server --address=:1 --console-address :2 d'],
    ['minio --version', '--version'],
    ['minio ls server', 'ls server'],
    ['mb minio', 'mb minio'],
  ] as const) {
    assert.equal(withoutMinio(given.split(' ')).join(' '), expected);
  }
});

test('the file of variables keeps # and $, and an error quotes no line', () => {
  const text = '# note\n\nexport A="x y"\n B=a#$b= \nC=\'\'\n';
  assert.deepEqual(Object.fromEntries(parseEnvironmentFile(text)), { A: 'x y', B: 'a#$b=', C: '' });
  assert.throws(() => parseEnvironmentFile('A=1\nsecret'), {
    message: 'line 2 of MINIO_CONFIG_ENV_FILE: write NAME=VALUE',
  });
});

test('a port without a host means both families, or IPv4 where there is no IPv6', async () => {
  const flags = { address: ':9000', consoleAddress: ':9001', consoleAllowedHosts: ['a'] };
  const env = { MINIO_BROWSER_REDIRECT_URL: 'https://nas.example:9001/ui' };
  const dual = { tryPort: () => Promise.resolve() };
  assert.deepEqual(await listenersOf(flags, env, dual), {
    s3Host: '::',
    s3Port: 9000,
    consoleHost: '::',
    consolePort: 9001,
    consoleAllowedHosts: ['a', 'nas.example'],
  });
  const single = { tryPort: () => Promise.reject(new Error('EAFNOSUPPORT')) };
  assert.equal((await listenersOf(flags, {}, single)).s3Host, '0.0.0.0');
  assert.equal((await listenersOf({ address: '0.0.0.0:1' }, {}, dual)).s3Host, '0.0.0.0');
  const bad = { MINIO_BROWSER_REDIRECT_URL: 'nas:9001' };
  await assert.rejects(listenersOf(flags, bad, dual), /is no URL/);
});

test('only a folder without both files of a certificate means HTTP', (t) => {
  const HOME = treeOf(t, '.minio/certs/public.crt', 'half/private.key');
  const { lines, logger } = recorder();
  const found = (flags: object, env: NodeJS.ProcessEnv = { HOME }) =>
    certificateOf(flags, env, logger).httpsCert?.slice(HOME.length);
  assert.equal(found({}), '/.minio/certs/public.crt');
  assert.equal(found({ configDir: join(HOME, '.minio') }, {}), '/.minio/certs/public.crt');
  assert.equal(found({ certsDir: join(HOME, 'half') }), '/half/public.crt');
  assert.equal(found({}, { HOME: join(HOME, 'half') }), undefined);
  assert.deepEqual(lines, []);
  assert.equal(found({ certsDir: join(HOME, 'none') }), undefined);
  assert.match(lines.join(), /none has no public.crt and private.key, so the node serves plain/);
});

test("empty directories become buckets, except the node's own", (t) => {
  const user = ['logs/', 'backups/', 'kept/.gitkeep', 'deep/a/b/', 'full/a/file', 'My_Files/'];
  const node = ['node.json', 'scm/', 'blocks/', 'datanode.former-1/', 'lost+found/', 'disks/one/'];
  const folder = treeOf(t, ...user, ...node, 'disks/one/on-disk/');
  const { lines, logger } = recorder();
  const disks = [join(folder, 'disks/one'), join(folder, 'missing')];
  const buckets = directoryBuckets(foldersOf(folder, disks), logger);
  assert.deepEqual(buckets, ['backups', 'deep', 'kept', 'logs', 'on-disk']);
  assert.equal(lines.length, 2);
  assert.match(lines[0]!, /not served: "full"\./);
  assert.match(lines[1]!, /no buckets: "My_Files"\./);
  assert.deepEqual(directoryBuckets(foldersOf(treeOf(t, 'blocks/')), logger), ['blocks']);
  const ofMinio = treeOf(t, '.minio.sys/buckets/old/', 'old/', 'photos/a/xl.meta', 'new/');
  assert.deepEqual(directoryBuckets(foldersOf(ofMinio), logger), ['new']);
  assert.equal(lines.length, 2);
  const above = treeOf(t, 'disk1/.minio.sys/', 'disk2/.kontiki/node.json');
  assert.deepEqual(directoryBuckets(foldersOf(above), logger), []);
  assert.match(lines.slice(2).join(), /^these directories are drives.*: "disk1", "disk2"\. Name/);
  const many = treeOf(t, ...Array.from({ length: 1001 }, (_, n) => `b-${n}/`));
  assert.throws(() => directoryBuckets(foldersOf(many), logger), /at most 1000/);
});

test('KONTIKI_RUN_AS is a pair of numbers, or root', () => {
  assert.deepEqual(['7', '7:0', 'root', ''].map(parseUser), [
    { uid: 7, gid: 7 },
    { uid: 7, gid: 0 },
    undefined,
    undefined,
  ]);
  for (const text of ['node', '-1', '1:', '4294967295'])
    assert.throws(() => parseUser(text), /UID/);
});

test('the folder of a drive that may be unmounted is created only for a new node', (t) => {
  const folder = treeOf(t, 'a/data/', 'unmounted/', 'empty/');
  const names = ['a/data', 'a/second', 'unmounted/data', 'unmounted/deep/data', 'empty'];
  const drives = foldersOf(
    undefined,
    names.map((name) => join(folder, name)),
  );
  assert.deepEqual(presentOrNew(drives), drives);
  writeFileSync(join(folder, 'a/data/disk.json'), '');
  assert.deepEqual(presentOrNew(drives), [drives[0], drives[1], drives[4]]);
});

const asRoot = { skip: process.getuid?.() !== 0 && 'only root can give files away' };
const USER = { uid: 1000, gid: 1000 };
const givenIn = (folder: string): string[] =>
  ['.', ...readdirSync(folder, { recursive: true, encoding: 'utf8' })]
    .filter((name) => lstatSync(join(folder, name)).uid === USER.uid)
    .sort();

test("only the node's files change their owner, and only once", asRoot, (t) => {
  const outside = treeOf(t, 'file');
  const folder = treeOf(t, 'node.json', 'om/db/log', 'backups/mine', 'logs/');
  symlinkSync(join(outside, 'file'), join(folder, 'om/link'));
  handOver({ path: folder, kind: 'directory' }, USER);
  const given = ['.', 'node.json', 'om', 'om/db', 'om/db/log', 'om/link'];
  assert.deepEqual([givenIn(folder), givenIn(outside)], [given, []]);
  writeFileSync(join(folder, 'om/db/not-visited'), '');
  handOver({ path: folder, kind: 'directory' }, USER);
  assert.deepEqual(givenIn(folder), given);
});

test("nothing of MinIO's changes its owner", asRoot, (t) => {
  const folder = treeOf(t, '.minio.sys/format.json', 'blocks/a/xl.meta');
  handOver({ path: folder, kind: 'directory' }, USER);
  handOver({ path: join(folder, '.kontiki'), kind: 'directory' }, USER);
  assert.deepEqual(givenIn(folder), ['.kontiki']);
});

test('the node runs as the owner of its folder, and needs a way there', asRoot, (t) => {
  const folder = treeOf(t, 'a/', 'b/');
  const drives = foldersOf(undefined, [join(folder, 'a/new'), join(folder, 'b')]);
  assert.deepEqual([userFor(drives, USER), groupsToReach(drives, USER)], [USER, []]);
  chownSync(join(folder, 'a'), 501, 20);
  assert.deepEqual(userFor(drives, USER), { uid: 501, gid: 20 });
  chownSync(join(folder, 'b'), 1001, 0);
  assert.deepEqual(userFor(drives, USER), { uid: 1001, gid: 1000 });
  chmodSync(join(folder, 'a'), 0o750);
  assert.deepEqual(groupsToReach(drives, USER), [20]);
  chmodSync(folder, 0o700);
  assert.throws(() => groupsToReach(drives, USER), /the user 1000, who may not enter/);
});
