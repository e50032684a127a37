import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { S3 } from '@aws-sdk/client-s3';
import { type EmbeddedStore, startObjectStore } from '../../node/embedded.js';
import { COMMAND_PATH } from '../../testing/node-process.js';

let home: string;
let store: EmbeddedStore;

/** Runs the command with `--json`. `failed` has the message for each key or file that it names. */
async function run(...args: string[]) {
  const options = { cwd: home, env: { ...process.env, KONTIKI_NODE: store.node.address } };
  const [status, out, err] = await new Promise<[unknown, string, string]>((resolve) => {
    execFile(process.execPath, [COMMAND_PATH, ...args, '--json'], options, (error, ...texts) =>
      resolve([error?.code ?? 0, ...texts]),
    );
  });
  const lines = out.match(/.+/g)?.map((line) => JSON.parse(line)) ?? [];
  const named = lines.filter(({ error, key, file }) => error && (key ?? file));
  const failed = new Map<string, string>(
    named.map((one) => [one.key ?? one.file, one.error.message]),
  );
  return { status, err, lines, failed };
}

/** Texts by their paths. A path with a final slash is an empty folder. */
type Tree = Record<string, string>;

function write(folder: string, tree: Tree): void {
  for (const [name, text] of Object.entries(tree)) {
    const path = join(home, folder, name);
    fs.mkdirSync(name.endsWith('/') ? path : dirname(path), { recursive: true });
    if (!name.endsWith('/')) fs.writeFileSync(path, text);
  }
}

function read(folder: string, prefix = ''): Tree {
  const entries = fs.readdirSync(join(home, folder, prefix), { withFileTypes: true });
  if (entries.length === 0 && prefix !== '') return { [prefix]: '' };
  const parts = entries.map((entry) => {
    const name = prefix + entry.name;
    if (entry.isDirectory()) return read(folder, `${name}/`);
    return { [name]: entry.isFile() ? fs.readFileSync(join(home, folder, name), 'utf8') : 'link' };
  });
  return Object.assign({}, ...parts);
}

async function keysBelow(prefix: string): Promise<string[]> {
  const keys = [];
  for await (const { key } of store.client.list('files', { prefix })) keys.push(key);
  return keys.map((key) => key.slice(prefix.length));
}

async function typeOf(key: string): Promise<string | undefined> {
  return new Map((await store.client.head('files', key))?.headers).get('content-type');
}

describe('put, get and rm', { concurrency: 2 }, () => {
  before(async () => {
    home = fs.mkdtempSync(join(tmpdir(), 'kontiki-folders-'));
    store = await startObjectStore({ buckets: ['files'] });
  });
  after(async () => {
    await store.close();
    fs.rmSync(home, { recursive: true });
  });

  test('a folder comes back as it was, and each file has the type of its name', async () => {
    const tree: Tree = { 'index.HTML': '<p>', 'a/b/ü.png': 'png', json: '', '-': '-', 'none/': '' };
    tree['n'.repeat(255)] = 'the longest name';
    for (let i = 0; i < 20; i++) tree[`many/${i}`] = `${i}`;
    write('source', tree);
    await store.client.put('files', 'site-2/other', 'not in the folder');
    assert.equal((await run('put', '-r', 'source', 'files/site')).status, 0);
    const types = await Promise.all(['site/index.HTML', 'site/a/b/ü.png', 'site/json'].map(typeOf));
    assert.deepEqual(types, ['text/html', 'image/png', undefined]);
    assert.match((await run('get', 'files/site')).err, /files\/site is a folder: add --recursive/);
    assert.equal((await run('get', '-r', 'files/site')).status, 0);
    assert.deepEqual(read('site'), tree);
  });

  test("a file's type comes from the option, its name, or the key's name", async () => {
    write('typed', { 'a.css': '', plain: '' });
    await run('put', 'typed/a.css', 'files/typed/1.txt', '--content-type', 'a/b');
    await run('put', 'typed/a.css', 'files/typed/2.txt');
    await run('put', 'typed/plain', 'files/typed/3.txt');
    const types = await Promise.all([1, 2, 3].map((i) => typeOf(`typed/${i}.txt`)));
    assert.deepEqual(types, ['a/b', 'text/css', 'text/plain']);
  });

  test('get writes nothing outside its folder, and names each key that it leaves out', async () => {
    write('get', { 'outside/kept': 'kept', 'target/folder/own': 'own', 'target/old': 'old' });
    fs.symlinkSync('../outside', join(home, 'get/target/link'));
    fs.symlinkSync('../outside/kept', join(home, 'get/target/file-link'));
    const refused = [
      ...['../up', 'x/../../up', `/${home}/get/absolute`, './dot', 'two//slashes', '..\\up'],
      ...['\x1b[2J', 'line\nfeed', 'link/new', 'file-link', 'clash/below', 'folder', 'bytes/'],
      'n'.repeat(256),
    ];
    for (const name of [...refused, 'clash', 'old', 'z']) {
      await store.client.put('files', `odd/${name}`, 'new');
    }
    await store.client.put('files', 'odd/../marker/', '');
    const { status, err, failed } = await run('get', '-r', 'files/odd/', 'get/target');
    assert.equal(status, 1);
    const expected = [...refused, '../marker/'].map((name) => `odd/${name}`);
    assert.deepEqual([...failed.keys()].sort(), expected.sort());
    assert.match(err, /15 of 18 could not be saved/);
    assert.equal(err.includes('\x1b'), false);
    assert.deepEqual(read('get'), {
      'outside/kept': 'kept',
      'target/clash': 'new',
      'target/file-link': 'link',
      'target/folder/own': 'own',
      'target/link': 'link',
      'target/old': 'new',
      'target/z': 'new',
    });
  });

  const onLinux = { skip: process.platform !== 'linux' };
  test('put names what it leaves out, and follows links only if asked', onLinux, async () => {
    write('put', { 'private/secret': 'secret', 'source/file': 'file' });
    fs.symlinkSync('../private', join(home, 'put/source/link'));
    fs.symlinkSync('.', join(home, 'put/source/loop'));
    fs.writeFileSync(Buffer.from(`${home}/put/source/\xff`, 'latin1'), '');
    const plain = await run('put', '-r', 'put/source', 'files/plain/');
    assert.deepEqual([plain.status, plain.failed.size], [1, 3]);
    assert.match(plain.failed.get('put/source/link') ?? '', /add --follow-links/);
    assert.match(plain.failed.get('put/source/\ufffd') ?? '', /not UTF-8/);
    assert.deepEqual(await keysBelow('plain/'), ['file']);
    const followed = await run('put', '-r', '--follow-links', 'put/source', 'files/followed');
    assert.match(followed.failed.get('put/source/loop') ?? '', /a folder that contains it/);
    assert.deepEqual(await keysBelow('followed/'), ['file', 'link/secret']);
  });

  test('rm leaves no delete marker for a name that is no key', async () => {
    await store.client.createBucket('versions');
    await store.client.updateBucket('versions', { set: { versioning: 'enabled' } });
    for (const key of ['a/1', 'b', 'b/1']) await store.client.put('versions', key, key);
    for (const name of ['a', 'b', 'typo']) await run('rm', '-r', `versions/${name}`);
    const s3 = new S3({ ...store.config });
    const { DeleteMarkers = [] } = await s3.listObjectVersions({ Bucket: 'versions' });
    s3.destroy();
    assert.deepEqual(
      DeleteMarkers.map(({ Key }) => Key),
      ['a/1', 'b', 'b/1'],
    );
  });

  test('a bucket of directories takes a folder, gives it back and deletes it', async () => {
    await store.client.createBucket('tree', { layout: 'directories' });
    const tree = { 'a/b/c': 'c', 'a/d': 'd', e: 'e' };
    write('nested', { ...tree, 'empty/': '' });
    assert.equal((await run('put', '-r', 'nested', 'tree/top')).status, 0);
    assert.equal((await store.client.head('tree', 'top/empty/'))?.isDirectory, true);
    assert.equal((await run('get', '-r', 'tree/top', 'copy')).status, 0);
    assert.deepEqual(read('copy'), tree);
    assert.equal((await run('rm', '-r', 'tree/top')).lines[0].deleted, 1);
    const { status, lines } = await run('get', '-r', 'tree/top', 'nothing');
    assert.deepEqual([status, lines[0].error.code], [1, 'KONTIKI_STORE_NO_SUCH_KEY']);
    assert.equal(fs.existsSync(join(home, 'nothing')), false);
  });
});
