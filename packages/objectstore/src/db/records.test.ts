import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unavailable } from './records.js';

const adviceFor = (message: string) => unavailable('om/db', new Error(message)).details['next'];

test('a database on a full disk advises no restart, since the node waits for space', () => {
  for (const text of ['No space left on device', 'Disk quota exceeded']) {
    const advice = String(adviceFor(`IO error: om/db/000007.log: ${text}`));
    assert.match(advice, /^Free space/);
    assert.match(advice, /restart the node by themselves$/);
  }
});

test('a database on a failing disk advises a check and a restart', () => {
  const advice = String(adviceFor('IO error: om/db/000007.log: Input/output error'));
  assert.match(advice, /^Check that its disk works.*, then restart the node$/);
});
