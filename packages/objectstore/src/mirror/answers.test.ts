import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../db/manual-runtime.test-support.js';
import { firstAnswer } from './answers.js';

function reading(count: number) {
  const runtime = new ManualRuntime();
  const places = Array.from({ length: count }, () => ({ timeoutMs: 15_000, lateReads: 0 }));
  const asked: { resolve(result: unknown): void; reject(error: unknown): void }[] = [];
  const read = () => new Promise((resolve, reject) => asked.push({ resolve, reject }));
  return { runtime, places, asked, answers: firstAnswer(runtime, places, read) };
}

test('a late read is repeated on the next copy, and its later failure is ignored', async () => {
  const { runtime, places, asked, answers } = reading(3);
  await runtime.advance(999);
  assert.equal(asked.length, 1);
  await runtime.advance(1);
  asked[1]!.resolve('row');
  const { answer, failures } = await answers;
  assert.deepEqual([answer, places[0]!.lateReads], [{ result: 'row' }, 1]);
  asked[0]!.reject(new Error('closed'));
  await runtime.advance(60_000);
  assert.deepEqual([failures.size, places[0]!.lateReads, asked.length], [0, 0, 2]);
});

test('a late copy is waited for when all others have failed', async () => {
  for (const end of ['resolve', 'reject'] as const) {
    const { runtime, asked, answers } = reading(2);
    await runtime.advance(1000);
    asked[1]!.reject('second');
    await runtime.advance(5000);
    asked[0]![end]('first');
    const { answer, failures } = await answers;
    const expected = end === 'resolve' ? ['first', ['second']] : [undefined, ['second', 'first']];
    assert.deepEqual([answer?.result, [...failures.values()]], expected);
  }
});
