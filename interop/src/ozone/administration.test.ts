import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { OFS, sharedLab } from './lab.js';

const TRASH = ['--set', 'fs.trash.interval=0.1', '--set', 'fs.trash.checkpoint.interval=0.02'];

describe("Ozone's commands for properties, links, ACLs and the trash", () => {
  const shared = sharedLab(1, TRASH);
  const sh = (line: string) => shared().ok('sh', ...line.split(' '));
  const fails = (line: string) => shared().fails('sh', ...line.split(' '));
  const json = async (line: string) => JSON.parse(await sh(line));

  it('change owners and quotas', async () => {
    await sh('volume create /vol');
    await sh('volume update /vol --user bob');
    await sh('volume setquota /vol --space-quota 10GB --namespace-quota 5');
    await sh('volume clrquota /vol --space-quota');
    const volume = await json('volume info /vol');
    assert.deepEqual([volume.owner, volume.quotaInBytes, volume.quotaInNamespace], ['bob', -1, 5]);
    await sh('bucket create /vol/tree');
    await sh('bucket update /vol/tree --user carol');
    await sh('bucket setquota /vol/tree --space-quota 1GB --namespace-quota 50');
    await sh('bucket setquota /vol/tree --namespace-quota 100');
    const { owner, quotaInBytes, quotaInNamespace } = await json('bucket info /vol/tree');
    assert.deepEqual([owner, quotaInBytes, quotaInNamespace], ['carol', 2 ** 30, 100]);
  });

  it('report safe mode and open files', async () => {
    const lab = shared();
    assert.equal((await lab.ok('safe-mode', `${OFS}/`, 'GET')).trim(), 'false');
    await lab.ok('use', 'vol', 'tree');
    await lab.ok('create-file', 'd/unfinished');
    assert.match(await lab.ok('open-files', '/vol/tree'), /unfinished/);
    await lab.ok('close');
    assert.doesNotMatch(await lab.ok('open-files', '/vol/tree'), /unfinished/);
  });

  it('follow links, and delete only the link', async () => {
    const { path, bytes } = shared().file(1000);
    await sh('bucket link /vol/tree /s3v/near');
    await sh('bucket link /s3v/near /s3v/far');
    await sh(`key put /s3v/far/via ${path}`);
    assert.equal((await json('bucket info /s3v/far')).sourceBucket, 'near');
    await sh('bucket delete /s3v/far');
    await shared().expectKey('/vol/tree', 'via', bytes);
    await sh('bucket link /s3v/ping /s3v/pong');
    await sh('bucket link /s3v/pong /s3v/ping');
    assert.match(await fails('key list /s3v/ping'), /^DETECTED_LOOP_IN_BUCKET_LINKS/);
  });

  it('store and return ACLs', async () => {
    const objects = ['volume /vol', 'bucket /vol/tree', 'key /vol/tree/via', 'prefix /vol/tree/p/'];
    for (const object of objects) {
      const [kind, path] = object.split(' ');
      await sh(`${kind} setacl ${path} -a user:ann:rw`);
      await sh(`${kind} addacl ${path} -a group:team:l`);
      await sh(`${kind} removeacl ${path} -a user:ann:w`);
      const acl: { name: string; aclList: string[] }[] = await json(`${kind} getacl ${path}`);
      const entries = acl.map(({ name, aclList }) => `${name} ${aclList}`);
      assert.deepEqual(entries, ['ann READ', 'team LIST'], kind);
    }
  });

  it('empty the trash', { timeout: 120_000 }, async () => {
    const lab = shared();
    const trashed = async () => {
      const keys = [];
      for await (const { key } of lab.store.list('/vol/tree', { prefix: '.Trash/' }))
        keys.push(key);
      return keys.filter((key) => key.endsWith('/via'));
    };
    await lab.ok('fs', '-D', 'fs.trash.interval=1', '-rm', `${OFS}/vol/tree/via`);
    assert.equal((await trashed()).length, 1);
    while ((await trashed()).length > 0) await sleep(250);
  });
});
