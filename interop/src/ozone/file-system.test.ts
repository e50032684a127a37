import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { describe, it } from 'node:test';
import { BLOCK_BYTES, GRPC, MIB, OFS, sharedLab } from './lab.js';

const ROOT = `${OFS}/vol/files`;

describe("Ozone's file system and shell on a single node", () => {
  const shared = sharedLab(1);
  const list = async (...args: string[]) =>
    (await shared().ok('fs', '-ls', '-C', ...args)).replaceAll(`${ROOT}/`, '').trim().split('\n');

  it('makes the volume, the bucket and directories with ozone fs', async () => {
    const lab = shared();
    await lab.run('fs', ['-mkdir', '-p', `${ROOT}/a/b`]);
    assert.equal((await lab.store.head('/vol/files', 'a/b'))?.isDirectory, true);
  });

  it('puts and gets files, by Raft and as a stream', async () => {
    const lab = shared();
    const ways = { raft: [], stream: ['-D', 'ozone.fs.datastream.enabled=true', '-D', GRPC] };
    for (const [name, flags] of Object.entries(ways)) {
      const [{ path, bytes }, copy] = [lab.file(BLOCK_BYTES + 77), lab.path()];
      await lab.ok('fs', ...flags, '-put', path, `${ROOT}/a/${name}`);
      await lab.ok('fs', ...flags, '-get', `${ROOT}/a/${name}`, copy);
      assert.ok(readFileSync(copy).equals(bytes));
      assert.ok((await lab.store.getBytes('/vol/files', `a/${name}`)).equals(bytes));
    }
    assert.match(await lab.fails('fs', '-put', lab.file(1).path, `${ROOT}/a/raft`), /File exists/);
  });

  it('reads from the middle of a file, and sets its time', async () => {
    const lab = shared();
    await lab.store.put('/vol/files', 'a/b/text', `${'-'.repeat(100_000)}${'x'.repeat(1024)}`);
    assert.equal(await lab.ok('fs', '-tail', `${ROOT}/a/b/text`), 'x'.repeat(1024));
    await lab.ok('fs', '-touch', '-m', '-t', '20200615:120000', `${ROOT}/a/b/text`);
    assert.match(await lab.ok('fs', '-stat', '%b %y', `${ROOT}/a/b/text`), /^101024 2020-06-1/);
  });

  it('lists in pages', async () => {
    const names = Array.from({ length: 7 }, (_, index) => `many/${index}`);
    for (const name of names) await shared().store.put('/vol/files', name, '');
    const small = ['-D', 'ozone.fs.listing.page.size=3'];
    const output = await shared().ok('fs', ...small, '-ls', '-C', `${ROOT}/many`);
    assert.equal(output, names.map((name) => `${ROOT}/${name}\n`).join(''));
  });

  it('moves and removes directories', async () => {
    const lab = shared();
    await lab.ok('fs', '-mv', `${ROOT}/a`, `${ROOT}/z`);
    assert.deepEqual(await list('-R', `${ROOT}/z`), ['z/b', 'z/b/text', 'z/raft', 'z/stream']);
    assert.match(await lab.fails('fs', '-rmdir', `${ROOT}/z`), /not empty/);
    await lab.ok('fs', '-rm', '-r', '-skipTrash', `${ROOT}/z`);
    assert.deepEqual(await list(ROOT), ['many']);
    assert.match(await lab.fails('fs', '-cat', `${ROOT}/z/raft`), /No such file/);
  });

  it('does not let a slow writer bring back a deleted directory', async () => {
    const lab = shared();
    await lab.ok('use', 'vol', 'files');
    for (const status of ['DIRECTORY_NOT_FOUND', 'KEY_NOT_FOUND']) {
      await lab.ok('create-file', 'out/_temporary/0/part');
      await lab.ok('write', lab.file(10).path);
      await lab.ok('fs', '-rm', '-r', '-skipTrash', `${ROOT}/out`);
      if (status === 'KEY_NOT_FOUND')
        await lab.ok('fs', '-mkdir', '-p', `${ROOT}/out/_temporary/0`);
      assert.match(await lab.fails('close'), new RegExp(`^${status}`));
      assert.equal(await lab.store.head('/vol/files', 'out/_temporary/0/part'), undefined);
    }
  });

  it('moves a deleted key to the trash, takes long paths, and reserves .snapshot', async () => {
    const lab = shared();
    const path = `${`${'d'.repeat(200)}/`.repeat(7)}file`;
    await lab.ok('fs', '-mkdir', '-p', `${ROOT}/${path.slice(0, -'/file'.length)}`);
    await lab.ok('fs', '-put', lab.file(10).path, `${ROOT}/${path}`);
    await lab.ok('sh', '-D', 'fs.trash.interval=60', 'key', 'delete', `/vol/files/${path}`);
    const trashed = `.Trash/${userInfo().username}/Current/${path}`;
    assert.equal((await lab.store.head('/vol/files', trashed))?.size, 10);
    assert.match(await lab.ok('sh', 'key', 'info', '/vol/files/.Trash'), /"name" : "\.Trash\/"/);
    assert.match(await lab.fails('fs', '-mkdir', `${ROOT}/.snapshot`), /snapshot/);
  });

  it("counts buckets against a volume's namespace quota", async () => {
    const lab = shared();
    await lab.ok('sh', 'volume', 'create', '/small', '--namespace-quota', '1');
    await lab.ok('sh', 'bucket', 'create', '/small/one');
    assert.match(await lab.fails('sh', 'bucket', 'create', '/small/two'), /^QUOTA_EXCEEDED/);
    assert.match(await lab.ok('sh', 'volume', 'info', '/small'), /"usedNamespace" : 1/);
    await lab.ok('sh', 'bucket', 'delete', '/small/one');
    await lab.ok('sh', 'volume', 'delete', '/small');
  });

  it('writes on a condition, and keeps to a quota', async () => {
    const lab = shared();
    await lab.store.put('/vol/files', 'c', 'c');
    await lab.ok('use', 'vol', 'files');
    assert.match(await lab.fails('create-if-absent', 'c'), /^KEY_ALREADY_EXISTS/);
    await lab.ok('create-if-absent', 'd');
    await lab.store.put('/vol/files', 'd', 'first');
    assert.match(await lab.fails('close'), /^ATOMIC_WRITE_CONFLICT/);
    await lab.ok('sh', 'key', 'rewrite', '-t', 'RATIS', '-r', 'ONE', '/vol/files/d');
    await lab.expectKey('/vol/files', 'd', Buffer.from('first'));
    await lab.ok('sh', 'bucket', 'setquota', '/vol/files', '--space-quota', '1MB');
    const output = await lab.fails('sh', 'key', 'put', '/vol/files/large', lab.file(2 * MIB).path);
    assert.match(output, /^QUOTA_EXCEEDED/);
  });

  it('clears a quota, and deletes a bucket and its volume', async () => {
    const lab = shared();
    await lab.ok(
      'sh',
      'bucket',
      'create',
      '/vol/limited',
      '--quota',
      '1GB',
      '--namespace-quota',
      '9',
    );
    await lab.ok('sh', 'bucket', 'clrquota', '/vol/limited', '--space-quota');
    assert.deepEqual((await lab.store.getBucket('/vol/limited')).quota, { keys: 9 });
    await lab.ok('sh', 'bucket', 'delete', '/vol/limited');
    await lab.ok('fs', '-rm', '-r', '-skipTrash', ROOT);
    await lab.ok('sh', 'volume', 'delete', '/vol');
    assert.equal((await lab.store.listVolumes()).length, 1);
  });
});
