import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogIndices } from './log-indices.js';

test('the commit index only increases, and stays within the log', () => {
  const indices = new LogIndices({ lastIndex: 9, snapshotIndex: 4 }, 2);
  assert.equal(indices.commitIndex, 4);
  indices.commitUpTo(6);
  assert.throws(() => indices.commitUpTo(5), /must increase/);
  assert.throws(() => indices.commitUpTo(10), /end of the log/);
  assert.equal(indices.commitIndex, 6);
});

test('truncation lowers the flush index and never removes a committed entry', () => {
  const indices = new LogIndices({ lastIndex: 9, snapshotIndex: -1 }, 5);
  assert.throws(() => indices.truncatedFrom(5), /removes a committed entry/);
  indices.truncatedFrom(6);
  assert.equal(indices.flushIndex, 5);
  assert.throws(() => indices.flushedUpTo(5), /must increase/);
  assert.throws(() => indices.flushedUpTo(10), /end of the log/);
});
