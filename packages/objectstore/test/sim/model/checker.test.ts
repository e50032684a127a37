import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Run } from '../run.js';
import { drawScenario } from '../scenario.js';
import type { Request } from './checker.js';
import { BUCKET_CALLS, forClient, linesOf, SNAPSHOT_CALLS } from './client-calls.js';

const ENTRY = { method: 'createBucket', timeMs: 7, trustedMs: 7, args: {}, result: {} };
const CREATED = { status: 'ok', body: linesOf(7) };
const FOUND = { status: 'ok' };
const MISSING = { status: 'NoSuchBucket' };

/** A history in which one request creates a bucket, and others read whether it exists. */
function history() {
  const run = new Run(drawScenario(1));
  run.clusterId = 'cluster';
  const { replies } = run;
  replies.start();
  return {
    replies,
    write: (): Request => replies.begin('write', ['b'], forClient(BUCKET_CALLS.create('b', false))),
    read: (): Request => replies.begin('read', ['b'], forClient(SNAPSHOT_CALLS.list('b'))),
    verdict: (): string | undefined => run.violation?.message,
  };
}

test('a read may see the state before or after a write that overlaps it, and no older one', () => {
  const { replies, write, read, verdict } = history();
  const early = read();
  const late = read();
  replies.apply(write(), ENTRY, false);
  replies.end(early, MISSING, false);
  replies.end(late, FOUND, false);
  assert.equal(verdict(), undefined);
  replies.end(read(), MISSING, false);
  assert.equal(verdict(), 'read gets NoSuchBucket, and the model says ok');
});

test('a write with an unknown result takes effect when its entry comes, and only once', () => {
  const { replies, write, read, verdict } = history();
  const lost = write();
  replies.end(lost, { status: 'Unavailable' }, true);
  replies.end(read(), MISSING, false);
  replies.apply(lost, ENTRY, false);
  replies.end(read(), FOUND, false);
  assert.equal(verdict(), undefined);
  replies.apply(lost, ENTRY, false);
  assert.equal(verdict(), 'write takes effect twice');
});

test('a write is not acknowledged before its entry', () => {
  const { replies, write, verdict } = history();
  replies.end(write(), CREATED, false);
  assert.equal(verdict(), 'write gets ok, and the model says that it needs a log entry');
});

test('of two writes that exclude each other, the later in the log must be refused', () => {
  const { replies, write, verdict } = history();
  const [first, second, third] = [write(), write(), write()];
  replies.apply(first, ENTRY, false);
  replies.noteRefused(second, ENTRY);
  replies.end(second, { status: 'BucketExists' }, false);
  replies.end(first, CREATED, false);
  assert.equal(verdict(), undefined);
  replies.apply(third, ENTRY, false);
  assert.equal(verdict(), 'write takes effect as {}, and the model refuses it: BucketExists');
});
