import assert from 'node:assert/strict';
import { test } from 'node:test';
import { obstacleOf } from './member-code.js';

const holdsBack = (features: string[] | undefined, stateVersion: number): boolean =>
  obstacleOf(features && { label: 'x', features: new Set(features) }, {
    name: 'add',
    version: 2,
    stateVersion,
  }) !== undefined;
/** Before the first command, before the migration, and after it. */
const overTime = (features?: string[]) => [0, 1, 2].map((version) => holdsBack(features, version));

test('a member without a report holds back only a migration', () => {
  assert.deepEqual(overTime(undefined), [false, true, false]);
});

test('a member that is rolled back after the migration does not stop the group', () => {
  assert.deepEqual(overTime(['1:', '1:add']), [true, true, false]);
});

test('a migration needs both versions, and a command its name', () => {
  assert.deepEqual(overTime(['2:', '2:add']), [false, true, false]);
  assert.deepEqual(overTime(['1:', '1:add', '2:']), [true, true, true]);
  assert.deepEqual(overTime(['1:', '2:', '2:add']), [false, false, false]);
});
