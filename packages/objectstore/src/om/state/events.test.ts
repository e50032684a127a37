import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numberKey } from '../../db/keys.js';
import { STORE_ID } from './buckets.js';
import { type Change, FEED_EVENTS, noteChange, queueOf } from './events.js';
import { MemoryRows } from './memory-rows.test-support.js';
import { ACCESS_KEYS, type Bucket, EVENTS, FEED, FEED_STATE, WEBHOOKS } from './tables.js';

const HOOK = { id: 50, name: 'hook', url: 'http://hook.invalid', maxBacklog: 2 };
const CHANGE: Change = {
  name: 'ObjectCreated:Put',
  key: 'k',
  row: { id: 9, ms: 0, owner: 'cy', size: 3, etag: 'e' },
  by: {},
  timeMs: 100,
};

const ruleOf = (id: string, webhook = 'hook', prefix = '') => ({
  id,
  webhook,
  prefix,
  events: ['s3:ObjectCreated:*', 's3:ObjectAccessed:*'],
});

test('a webhook gets one event for a change, by the first rule that wants it', () => {
  const rows = new MemoryRows();
  rows.put(WEBHOOKS, 'hook', HOOK);
  const notifications = [ruleOf('a', 'gone'), ruleOf('b', 'hook', 'x'), ruleOf('c'), ruleOf('d')];
  rows.put(FEED_STATE, '', { end: 0, watches: [] });
  noteChange(rows, rows.newBucket({ notifications }), CHANGE);
  assert.deepEqual([rows.all(EVENTS).map(({ ruleId }) => ruleId), rows.all(FEED)], [['c'], []]);
});

test('a full backlog refuses a change, and drops a read or what the webhook may lose', () => {
  const rows = new MemoryRows();
  const bucket = rows.newBucket({ notifications: [ruleOf('a')] });
  rows.put(WEBHOOKS, 'hook', HOOK);
  noteChange(rows, bucket, CHANGE);
  noteChange(rows, bucket, CHANGE);
  assert.throws(() => noteChange(rows, bucket, CHANGE), { details: { s3Code: 'SlowDown' } });
  noteChange(rows, bucket, { ...CHANGE, name: 'ObjectAccessed:Get' });
  rows.put(WEBHOOKS, 'hook', { ...HOOK, dropsWhenFull: true });
  noteChange(rows, bucket, CHANGE);
  assert.deepEqual(queueOf(rows, HOOK.id), { length: 2, dropped: 2 });
  assert.equal(rows.all(EVENTS).length, 2);
});

test('the feed gets a change while its bucket or the whole store has a listener', () => {
  const fed = (id: number, untilMs: number) => {
    const rows = new MemoryRows();
    rows.put(FEED_STATE, '', { end: 0, watches: [[id, untilMs]] });
    noteChange(rows, rows.newBucket({ id: 7 }), CHANGE);
    return rows.all(FEED).length;
  };
  assert.deepEqual([fed(7, 101), fed(7, 100), fed(8, 101), fed(STORE_ID, 101)], [1, 0, 0, 1]);
});

test('the feed keeps its latest 10,000 events', () => {
  const rows = new MemoryRows();
  const bucket = rows.newBucket();
  for (const end of [0, 1, FEED_EVENTS]) {
    rows.put(FEED_STATE, '', { end, watches: [[STORE_ID, 101]] });
    noteChange(rows, bucket, CHANGE);
  }
  assert.deepEqual(
    rows.entries(FEED).map(([key]) => key),
    [1, FEED_EVENTS].map(numberKey),
  );
  assert.equal(rows.get(FEED_STATE, '')?.end, FEED_EVENTS + 1);
});

test('an event has the fields that its change, its caller and its bucket have', () => {
  const eventOf = (change: Partial<Change>, settings: Partial<Bucket> = {}) => {
    const rows = new MemoryRows();
    rows.put(ACCESS_KEYS, 'KEY', { id: 'KEY', secret: '', user: 'bob', createdMs: 0 });
    rows.put(FEED_STATE, '', { end: 0, watches: [[STORE_ID, 101]] });
    noteChange(rows, rows.newBucket(settings), { ...CHANGE, ...change });
    return rows.all(FEED)[0]?.event;
  };
  const removal = {
    name: 'ObjectRemoved:Delete',
    timeMs: 100,
    sequence: 3,
    volume: 's3v',
    bucket: 'photos',
    bucketOwner: 'ann',
    key: 'k',
    user: 'ann',
  } as const;
  assert.deepEqual(eventOf({ name: removal.name }), removal);
  const headers = [['expires', '0'] as const, ['content-type', 'a/b'] as const];
  const row = { ...CHANGE.row, attrs: { headers } };
  const by = { accessKeyId: 'KEY', sourceIp: '::1', owner: 'di' };
  assert.deepEqual(eventOf({ row, by }, { versioning: 'suspended' }), {
    ...removal,
    name: 'ObjectCreated:Put',
    user: 'bob',
    sourceIp: '::1',
    versionId: 'null',
    size: 3,
    etag: 'e',
    contentType: 'a/b',
    headers: [['expires', '0']],
  });
  const directory = eventOf({ row: { ...row, kind: 'directory' }, by: { owner: 'di' } });
  assert.deepEqual([directory?.key, directory?.user], ['k/', 'di']);
});

test("an event has its metadata and its rule's kind of ARN only from level 3", () => {
  const queued = (level: number, value: string) => {
    const rows = new MemoryRows(level);
    rows.put(WEBHOOKS, 'hook', HOOK);
    const rule = { ...ruleOf('a'), target: ['Queue', 'arn:minio:sqs::hook:webhook'] as const };
    const row = { ...CHANGE.row, attrs: { metadata: [['n', value] as const] } };
    noteChange(rows, rows.newBucket({ notifications: [rule] }), { ...CHANGE, row });
    return rows.all(EVENTS).flatMap(({ event, hasMinioArn }) => [hasMinioArn, event.metadata]);
  };
  assert.deepEqual(queued(2, 'v'), [undefined, undefined]);
  assert.deepEqual(queued(3, 'v'), [true, [['n', 'v']]]);
  assert.deepEqual(queued(3, 'v'.repeat(4096)), [true, undefined]);
});

test("from level 4, a star is a wildcard in a rule with MinIO's ARN (S3-81b)", () => {
  const countOf = (key: string, level = 4, arn = 'arn:minio:sqs::hook:webhook') => {
    const rows = new MemoryRows(level);
    rows.put(WEBHOOKS, 'hook', HOOK);
    const rule = {
      ...ruleOf('a', 'hook', 'u/*/in/'),
      suffix: '-*.jpg',
      target: ['Queue', arn] as const,
    };
    noteChange(rows, rows.newBucket({ notifications: [rule] }), { ...CHANGE, key });
    return rows.all(EVENTS).length;
  };
  const key = 'u/1/in/a-b.jpg';
  assert.deepEqual(
    [countOf(key), countOf(key, 3), countOf(key, 4, 'arn:aws:sqs:::hook')],
    [1, 0, 0],
  );
  for (const other of [`x${key}`, `${key}x`, 'u/in/a-b.jpg', 'u/1/in/a.jpg'])
    assert.equal(countOf(other), 0, other);
});
