import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { chunkOf } from '../../model/checksums.js';
import { headerOf } from '../storage/pack-records.js';
import { createBlock } from '../storage/rows.js';
import { adoptRecords } from './adoption.js';

test('a record and its folder await an fsync before a row names the record', async () => {
  const data = Buffer.from('what a killed rebuild has written');
  const steps: string[] = [];
  const environment = {
    fs: { readFile: async () => Buffer.concat([headerOf(7, data), data]) },
    files: {
      forgetDirectory() {},
      // The pack that the row names is empty.
      read: async () => 0,
      writeAgain: async (path: string) => steps.push(`write ${path}`),
    },
  };
  const container = {
    directory: 'container',
    packs: { pathOf: (pack: number) => `${pack}.pack` },
    load: () => createBlock(7, 1, [chunkOf(0, data)], [2, 0]),
    syncLater: (path = 'the folder') => steps.push(`sync ${path}`),
    setBlock: ({ record }: { record: number[] }) => steps.push(`name ${record}`),
  };
  await adoptRecords(environment as never, container as never, 1);
  deepEqual(steps, ['write 1.pack', 'sync 1.pack', 'sync the folder', 'name 1,0']);
});
