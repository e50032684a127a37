import assert from 'node:assert/strict';
import { test } from 'node:test';
import { roleFolder } from '../../db/folder.test-support.js';
import { localService } from '../../db/local-service.test-support.js';
import type { Disk } from '../disk/disk.js';
import type { Environment } from '../environment.js';
import { Container } from './container.js';
import { removeBlockFiles } from './deletion.js';
import { BLOCKS, createBlock } from './rows.js';

test('a replica refuses a change that breaks a rule', async () => {
  await using local = await localService({
    name: 'om',
    formatVersion: 1,
    commands: {},
    queries: {},
  });
  const environment = {
    index: local.database,
    signal: new AbortController().signal,
  } as Environment;
  const listener = { changed() {}, placed() {}, syncLater() {} };
  const container = new Container(environment, listener, 1, {
    ...{ state: 'closed', diskId: 'disk', pipelineId: 'first', scrubbedAtMs: 0 },
    ...{ usedBytes: 0, blockCount: 0, commitSequenceId: 0, deletionSequence: 0 },
  });
  container.place({ usedBytes: 0, containersDirectory: '/nowhere' } as Disk);
  await container.setBlock(createBlock(7, 1, []));
  assert.throws(() => container.find(7), /the rule O-130\./);
  const { row } = container;
  assert.throws(() => container.begin({ ...row, state: 'open' }), /the rule O-2\./);
  assert.throws(() => container.beginCopy(), /the rule O-7\./);
  assert.throws(() => container.learnOrigin('second'), /the rule O-18\./);
  await assert.rejects(removeBlockFiles(environment, container, [7]), /the rule O-8\./);
  assert.equal(container.row, row);
});

test('a closed container is searched for tombstones unless it is known to have none', async (t) => {
  const index = await roleFolder(t).open();
  const environment = { index, signal: new AbortController().signal } as Environment;
  const listener = { changed() {}, placed() {}, syncLater() {} };
  const open = (id: number) =>
    new Container(environment, listener, id, {
      ...{ state: 'open', diskId: 'disk', scrubbedAtMs: 0 },
      ...{ usedBytes: 0, blockCount: 0, commitSequenceId: 0, deletionSequence: 0 },
    });
  const [unchanged, changed, earlier, restarted] = [open(1), open(2), open(3), open(3)];
  for (const one of [changed, earlier]) {
    index.write((tx) => one.replace(tx, 7, [undefined, 'deleted']));
  }
  await restarted.loadIfOpen();
  const pages = t.mock.method(index, 'pages');
  for (const one of [unchanged, changed, restarted]) {
    one.close();
    await one.clearRows('tombstones');
  }
  assert.equal(pages.mock.callCount(), 2);
  assert.deepEqual(await index.all(BLOCKS), []);
});
