import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { OFS, sharedLab } from './lab.js';

const namesIn = (json: string) => (JSON.parse(json) as { name: string }[]).map(({ name }) => name);

describe("Ozone's commands for snapshots", () => {
  const shared = sharedLab(1);
  const ok = (line: string) => shared().ok(...line.split(' '));
  const fails = (line: string) => shared().fails(...line.split(' '));

  it('create, describe, list and compare them', async () => {
    const { store } = shared();
    await ok('sh volume create /vol');
    await ok('sh bucket create /vol/tree');
    for (const key of ['d/a', 'd/b', 'c']) await store.put('/vol/tree', key, key);
    await ok('sh snapshot create /vol/tree one');
    assert.match(await fails('sh snapshot create /vol/tree one'), /^FILE_ALREADY_EXISTS/);
    await store.rename('/vol/tree', 'd/a', 'd/a2');
    await store.delete('/vol/tree', 'd/b');
    for (const key of ['c', 'new']) await store.put('/vol/tree', key, 'later');
    await ok(`fs -createSnapshot ${OFS}/vol/tree two`);
    assert.equal(JSON.parse(await ok('sh snapshot info /vol/tree one')).name, 'one');
    assert.deepEqual(namesIn(await ok('sh snapshot list /vol/tree')), ['one', 'two']);
    const diff = await ok('sh snapshot diff /vol/tree one two');
    for (const line of ['-\t./d/b', 'R\t./d/a -> ./d/a2', '+\t./new', 'M\t./c']) {
      assert.ok(diff.includes(line), `${line} is not in ${diff}`);
    }
  });

  it('read them as keys and with ofs://', async () => {
    const root = `${OFS}/vol/tree/.snapshot`;
    const listed = async (args: string) =>
      (await ok(`fs -ls -C ${args}`)).trim().replaceAll(`${root}/`, '').split('\n');
    await shared().expectKey('/vol/tree', '.snapshot/one/d/b', Buffer.from('d/b'));
    assert.equal(await ok(`fs -cat ${root}/one/c`), 'c');
    assert.deepEqual(await listed(root), ['one', 'two']);
    assert.deepEqual(await listed(`-R ${root}/one`), ['one/c', 'one/d', 'one/d/a', 'one/d/b']);
    assert.deepEqual(
      namesIn(await ok('sh key list /vol/tree --prefix .snapshot/one/d/')),
      ['d/', 'd/a', 'd/b'].map((key) => `.snapshot/one/${key}`),
    );
    assert.match(await fails('sh key cat /vol/tree/.snapshot/none/c'), /^FILE_NOT_FOUND/);
  });

  it('rename and delete them, and keep their bucket until then', async () => {
    await ok('sh bucket create /vol/flat --layout OBJECT_STORE');
    await ok('sh snapshot create /vol/flat one');
    assert.match(await fails('sh bucket delete /vol/flat'), /^CONTAINS_SNAPSHOT/);
    await ok('sh snapshot rename /vol/flat one other');
    assert.match(await fails('sh snapshot delete /vol/flat one'), /^FILE_NOT_FOUND/);
    await ok('sh snapshot delete /vol/flat other');
    await ok('sh bucket delete /vol/flat');
  });
});
