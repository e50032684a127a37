import assert from 'node:assert/strict';
import { test } from 'node:test';
import { markAsUntransferable } from 'node:worker_threads';
import { StateMachineFailedError } from './errors.js';
import { isMemberFailure } from './member-failure.js';

test('failures of a disk or a database are told from errors of an input, also as causes', () => {
  const wrapped = (fields: object) => isMemberFailure(new Error('wrapped', { cause: fields }));
  for (const code of ['EIO', 'ECONNRESET', 'SQLITE_IOERR_WRITE', 'LEVEL_IO_ERROR', '53100'])
    assert.ok(wrapped({ code }), code);
  for (const code of ['ENOENT', 'EEXIST', 'SQLITE_CONSTRAINT_UNIQUE', '23505', undefined])
    assert.ok(!wrapped({ code }), code);
  assert.deepEqual(
    [778, 2067].map((errcode) => wrapped({ code: 'ERR_SQLITE_ERROR', errcode })),
    [true, false],
  );
});

test('a refused transfer is a failure of the member, and a refused clone is not', () => {
  const buffer = new ArrayBuffer(8);
  markAsUntransferable(buffer);
  assert.throws(() => structuredClone(buffer, { transfer: [buffer] }), isMemberFailure);
  assert.throws(
    () => structuredClone(buffer, { transfer: [buffer] }),
    (error) =>
      /type\. This is .*new Uint8Array/.test(new StateMachineFailedError(1, error).message),
  );
  assert.ok(!isMemberFailure(new Error('Cannot transfer object of unsupported type.')));
  assert.throws(
    () => structuredClone(function transfer() {}),
    (error) => !isMemberFailure(error),
  );
});
