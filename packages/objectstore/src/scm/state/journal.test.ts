import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Journal } from './journal.js';
import type { RowChange } from './rows.js';

const change = (key: string): RowChange[] => [['table/', key, 1]];

test('calls during a write share the next, and a call without changes waits for both', async () => {
  const written: string[] = [];
  const journal = new Journal(async (changes) => {
    if (written.length === 0) for (const key of 'bc') void journal.commit(change(key));
    await Promise.resolve();
    written.push(changes.map(([, key]) => key).join(''));
  });
  await journal.commit(change('a'));
  await journal.commit([]);
  assert.deepEqual(written, ['a', 'bc']);
});

test('nothing is written after a failure', async () => {
  let writes = 0;
  const journal = new Journal(() => Promise.reject(new Error(`write ${++writes}`)));
  for (const changes of [change('a'), change('b'), []]) {
    await assert.rejects(journal.commit(changes), /write 1/);
  }
});
