import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { WriteResult } from '../shared/write-result.js';
import { RetryCache } from './retry-cache.js';
import { RetryRecords } from './retry-records.js';

const CLIENT = Uint8Array.from({ length: 16 }, (_, i) => i);
const OTHER = Uint8Array.from({ length: 16 }, (_, i) => 255 - i);

function resultAt(logIndex: number, message?: Uint8Array): WriteResult {
  return { logIndex, message, failure: undefined };
}

test('R-2: an unknown call is absent, a started one pending, an applied one done', () => {
  const cache = new RetryCache<object>(60_000);
  assert.equal(cache.query(CLIENT, 1).kind, 'absent');
  const pending = {};
  cache.setPending(CLIENT, 1, pending);
  assert.deepEqual(cache.query(CLIENT, 1), { kind: 'pending', pending });
  assert.equal(cache.query(OTHER, 1).kind, 'absent');
  assert.equal(cache.complete(CLIENT, 1, resultAt(7, Uint8Array.of(1, 2)), 0), pending);
  const found = cache.query(CLIENT, 1);
  assert.equal(found.kind, 'done');
  assert.deepEqual(found.kind === 'done' && found.outcome, resultAt(7, Uint8Array.of(1, 2)));
});

test('R-3: a failed write is forgotten, but not one that has replaced it', () => {
  const cache = new RetryCache<object>(60_000);
  const first = {};
  const second = {};
  cache.setPending(CLIENT, 1, first);
  cache.fail(CLIENT, 1, first);
  assert.equal(cache.query(CLIENT, 1).kind, 'absent');
  cache.setPending(CLIENT, 1, second);
  cache.fail(CLIENT, 1, first);
  assert.equal(cache.query(CLIENT, 1).kind, 'pending');
});

test('R-4, R-5: completing twice keeps the first result', () => {
  const cache = new RetryCache<object>(60_000);
  cache.complete(CLIENT, 5, resultAt(3), 0);
  assert.equal(cache.complete(CLIENT, 5, resultAt(9), 0), undefined);
  const found = cache.query(CLIENT, 5);
  assert.equal(found.kind === 'done' && found.outcome.logIndex, 3);
});

test('an application error is returned unchanged', () => {
  const cache = new RetryCache<object>(60_000);
  const failed: WriteResult = {
    logIndex: 4,
    message: undefined,
    failure: { causeClass: 'RangeError', causeMessage: 'too "large"' },
  };
  cache.complete(CLIENT, 2n ** 60n, failed, 0);
  const found = cache.query(CLIENT, 2n ** 60n);
  assert.deepEqual(found.kind === 'done' && found.outcome, failed);
});

test('R-1: results are kept for the expiry time, and dropped soon after it', () => {
  const cache = new RetryCache<object>(1000);
  for (let i = 0; i < 500; i++) cache.complete(CLIENT, i, resultAt(i), i);
  cache.update(1000);
  assert.equal(cache.query(CLIENT, 0).kind, 'done');
  cache.update(1200);
  assert.equal(cache.query(CLIENT, 0).kind, 'absent');
  assert.equal(cache.query(CLIENT, 300).kind, 'done');
  cache.update(1700);
  assert.equal(cache.statistics.size, 0);
});

test('R-1: expiry has a deadline and leaves nothing behind', () => {
  const cache = new RetryCache<object>(1000);
  assert.equal(cache.deadlineMs, Number.POSITIVE_INFINITY);
  const emptyBytes = cache.sizeBytes;
  for (let i = 0; i < 5000; i++) cache.complete(CLIENT, i, resultAt(i), 50);
  cache.setPending(CLIENT, 9999, {});
  assert.ok(cache.sizeBytes > 5000 * 8);
  let sweeps = 0;
  for (; cache.deadlineMs < Number.POSITIVE_INFINITY; sweeps++) cache.update(cache.deadlineMs);
  assert.ok(sweeps < 20, `${sweeps} sweeps`);
  assert.equal(cache.sizeBytes, emptyBytes);
  assert.equal(cache.query(CLIENT, 9999).kind, 'pending', 'a pending write is not dropped');
});

test('R-1: nothing expires while the clock does not advance', () => {
  const cache = new RetryCache<object>(1000);
  for (let i = 0; i < 100_000; i++) cache.complete(CLIENT, i, resultAt(i), 7);
  cache.update(7);
  assert.equal(cache.statistics.size, 100_000);
});

test('few writes over a long time use little memory', () => {
  const cache = new RetryCache<object>(60_000);
  for (let i = 0; i < 1000; i++) {
    cache.complete(CLIENT, i, resultAt(i), i * 8000);
    cache.update(i * 8000);
  }
  assert.ok(cache.statistics.size < 12, `${cache.statistics.size} outcomes`);
  assert.ok(cache.sizeBytes < 32 * 1024, `${cache.sizeBytes} bytes`);
});

for (const [clients, bytes] of [
  [1, 8],
  [100_000, 80],
] as const) {
  test(`100,000 results of ${clients} clients take at most ${bytes} bytes each`, () => {
    const cache = new RetryCache<object>(60_000);
    const id = new Uint8Array(16);
    for (let i = 0; i < 100_000; i++) {
      new DataView(id.buffer).setUint32(4, i % clients);
      cache.complete(id, i, resultAt(i), i / 2);
    }
    assert.ok(cache.sizeBytes < 100_000 * bytes, `${cache.sizeBytes} bytes`);
    const found = cache.query(id, 99_999);
    assert.equal(found.kind === 'done' && found.outcome.logIndex, 99_999);
  });
}

test('the cache agrees with a plain map over random calls', () => {
  const random = randomOf(7);
  const cache = new RetryCache<{ n: number }>(1000);
  type Known = { pending?: { n: number }; logIndex?: number; atMs: number };
  const model = new Map<string, Known>();
  const ids = Array.from({ length: 40 }, () => Uint8Array.from({ length: 16 }, () => random(3)));
  let nowMs = 0;
  for (let n = 0; n < 60_000; n++) {
    const which = random(ids.length);
    const id = ids[which] ?? CLIENT;
    const number = random(60);
    const callId = number < 5 ? 2n ** 62n + BigInt(number) : number * 2 ** (number % 40);
    const key = `${Buffer.from(id).toString('hex')} ${callId}`;
    const known = model.get(key);
    const found = cache.query(id, callId);
    const expected =
      known === undefined ? 'absent' : known.pending === undefined ? 'done' : 'pending';
    // Expired results may still be present.
    const isOld = known?.pending === undefined && nowMs - (known?.atMs ?? 0) > 1000;
    if (!isOld) assert.equal(found.kind, expected, `step ${n}`);
    if (found.kind === 'pending') assert.equal(found.pending, known?.pending);
    if (found.kind === 'done') assert.equal(found.outcome.logIndex, known?.logIndex);
    if (found.kind === 'absent') model.delete(key);
    const what = random(10);
    if (what < 2 && found.kind === 'absent') {
      const pending = { n };
      cache.setPending(id, callId, pending);
      model.set(key, { pending, atMs: nowMs });
    } else if (what < 6) {
      const was = cache.complete(id, callId, resultAt(n, new Uint8Array(random(50))), nowMs);
      assert.equal(was, found.kind === 'pending' ? found.pending : undefined);
      if (found.kind !== 'done') model.set(key, { logIndex: n, atMs: nowMs });
    } else if (what === 6 && found.kind === 'pending') {
      cache.fail(id, callId, { n });
      assert.equal(cache.query(id, callId).kind, 'pending');
      cache.fail(id, callId, found.pending);
      model.delete(key);
    } else if (what > 7) {
      nowMs += random(10);
      cache.update(nowMs);
    }
  }
  let live = 0;
  for (const { pending, atMs } of model.values()) if (pending || nowMs - atMs <= 1000) live++;
  assert.ok(live > 100 && cache.statistics.size >= live);
});

test('log indices are preserved however far apart they are', () => {
  const distances = [1, 2 ** 15 - 1, 2 ** 15, 2 ** 15 + 1, 2 ** 31, 2 ** 40];
  for (const distance of distances.flatMap((one) => [one, -one])) {
    const cache = new RetryCache<object>(60_000);
    const indices = [2 ** 41, 2 ** 41 + distance, 2 ** 41 + 2];
    for (const [call, index] of indices.entries()) cache.complete(CLIENT, call, resultAt(index), 0);
    for (const [call, index] of indices.entries()) {
      assert.deepEqual(cache.query(CLIENT, call), { kind: 'done', outcome: resultAt(index) });
    }
  }
});

test('interleaved clients are kept apart', () => {
  const cache = new RetryCache<object>(60_000);
  for (const callId of [1, 2]) {
    cache.complete(CLIENT, callId, resultAt(callId), 0);
    cache.complete(OTHER, callId, resultAt(10 + callId), 0);
  }
  const found = cache.query(CLIENT, 1);
  assert.equal(found.kind === 'done' && found.outcome.logIndex, 1);
  const other = cache.query(OTHER, 1);
  assert.equal(other.kind === 'done' && other.outcome.logIndex, 11);
});

test('another cache restores results up to an index and keeps its own', () => {
  const from = new RetryCache<object>(60_000);
  const to = new RetryCache<object>(60_000);
  const failed = { causeClass: 'RangeError', causeMessage: 'too large' };
  from.complete(CLIENT, 1, resultAt(10, Uint8Array.of(1)), 0);
  from.complete(OTHER, 2n ** 60n, { ...resultAt(11), failure: failed }, 0);
  from.complete(CLIENT, 3, resultAt(13), 0);
  from.complete(CLIENT, 4, resultAt(14), 0);
  to.complete(CLIENT, 3, resultAt(99), 0);
  const pending = {};
  to.setPending(CLIENT, 1, pending);
  for (const record of from.outcomes(13, 1)) assert.equal(to.restore(record, 13, 0), 1);
  const logIndexOf = (id: Uint8Array, callId: number | bigint) => {
    const found = to.query(id, callId);
    return found.kind === 'done' ? found.outcome.logIndex : found.kind;
  };
  assert.equal(logIndexOf(CLIENT, 1), 10);
  assert.equal(logIndexOf(OTHER, 2n ** 60n), 11);
  assert.equal(logIndexOf(CLIENT, 3), 99);
  assert.equal(logIndexOf(CLIENT, 4), 'absent');
  const restored = to.query(OTHER, 2n ** 60n);
  assert.deepEqual(restored.kind === 'done' && restored.outcome.failure, failed);
  to.setPending(OTHER, 7, pending);
  assert.equal(to.statistics.size, 4);
});

test('a restored result lives as long as a new one', () => {
  const from = new RetryCache<object>(8000);
  const to = new RetryCache<object>(8000);
  from.complete(CLIENT, 1, resultAt(10), 0);
  for (const record of from.outcomes(10)) to.restore(record, 10, 100_000);
  to.update(107_000);
  assert.equal(to.query(CLIENT, 1).kind, 'done');
  to.update(109_500);
  assert.equal(to.query(CLIENT, 1).kind, 'absent');
});

test('malformed records are refused', () => {
  const from = new RetryCache<object>(8000);
  from.complete(CLIENT, 1, resultAt(1, Uint8Array.of(1, 2)), 0);
  from.complete(CLIENT, 2, { ...resultAt(2), failure: { causeClass: 'A', causeMessage: 'b' } }, 0);
  const [first, second] = [...from.outcomes(2, 1)];
  assert.ok(first !== undefined && second !== undefined);
  const badFailure = second.slice();
  badFailure[37] = 0;
  const badFlags = first.slice();
  badFlags[36] = 0x80;
  const cache = new RetryCache<object>(8000);
  for (const bytes of [first.slice(0, -1), Uint8Array.of(0), badFailure, badFlags]) {
    assert.equal(cache.restore(bytes, 10, 0), undefined);
  }
  assert.equal(cache.statistics.size, 0);
  assert.equal(cache.restore(new Uint8Array([...first, ...second]), 10, 0), 2);
  assert.equal(cache.statistics.size, 2);
});

/** A deterministic sequence of small numbers. */
function randomOf(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

test('results are found however long a server has run', () => {
  // So many chunks take a busy server a hundred years.
  const records = new RetryRecords(60_000, 2 ** 36);
  const body = new Uint8Array(100);
  for (let callId = 0; callId < 5_000; callId++) {
    records.write(OTHER, callId, { logIndex: callId, kind: 0, body }, callId);
  }
  for (let callId = 0; callId < 5_000; callId++) {
    assert.equal(records.read(OTHER, callId)?.logIndex, callId);
  }
  records.expire(10_000);
  assert.equal(records.size, 0);
  assert.equal(records.has(OTHER, 4_999), false);
});

test('above 64 MB the oldest replies are dropped, but their writes stay recorded', () => {
  const cache = new RetryCache<object>(60_000);
  const large = new Uint8Array(1 << 20).fill(7);
  const small = Uint8Array.of(1, 2);
  cache.complete(OTHER, 1, resultAt(1, small), 0);
  for (let callId = 1; callId <= 200; callId++) {
    cache.complete(CLIENT, callId, resultAt(callId + 1, large), 0);
    cache.complete(OTHER, 1000 * callId, resultAt(callId + 1, new Uint8Array(100)), 0);
  }
  assert.ok(cache.sizeBytes < 72 * 2 ** 20, `${cache.sizeBytes} bytes`);
  const restored = new RetryCache<object>(60_000);
  for (const block of cache.outcomes(1000)) restored.restore(block, 1000, 0);
  for (const known of [cache, restored]) {
    assert.equal(known.statistics.size, 401);
    const replyTo = (id: Uint8Array, callId: number) => {
      const found = known.query(id, callId);
      assert.ok(found.kind === 'done', `${callId} is ${found.kind}`);
      return found.outcome;
    };
    for (let callId = 1; callId <= 200; callId++) {
      assert.equal(replyTo(CLIENT, callId).logIndex, callId + 1);
      assert.equal(replyTo(OTHER, 1000 * callId).logIndex, callId + 1);
    }
    assert.match(replyTo(CLIENT, 1).failure?.causeMessage ?? '', /applied as entry 2, but/);
    assert.deepEqual(replyTo(CLIENT, 200), resultAt(201, large));
    assert.deepEqual(replyTo(OTHER, 1), resultAt(1, small), 'no note is smaller');
    known.update(80_000);
    assert.equal(known.statistics.size, 0);
  }
});
