import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { roleFolder } from '../../db/folder.test-support.js';
import { table } from '../../db/types.js';
import { HeldRows } from './held-rows.js';

const ROWS = table('r');

test('a row that changes during its load is read as it is afterwards', async (t) => {
  const index = await roleFolder(t).open();
  const rows = new HeldRows(index, ROWS, 1);
  index.write((tx) => rows.set(tx, 1, 'old'));
  const reading = rows.hold([1, 2], () => [rows.get(1), rows.get(2)]);
  index.write((tx) => [rows.set(tx, 1, undefined), rows.set(tx, 2, 'new')]);
  deepEqual(await reading, [undefined, 'new']);
  throws(() => rows.get(1), /O-130/);
});

test('ids can be kept without their rows, and a hold outlasts the residence', async (t) => {
  const index = await roleFolder(t).open();
  index.write((tx) => new HeldRows(index, ROWS, 1).set(tx, 1, 'piece'));
  const rows = new HeldRows(index, ROWS, 1);
  rows.beginResidence('ids');
  await rows.loadResident();
  equal(`${[rows.has(1), rows.has(2)]}`, 'true,false');
  const reading = rows.hold([1, 2], () => [rows.get(1), rows.get(2)]);
  rows.endResidence();
  deepEqual(await reading, ['piece', undefined]);
});
