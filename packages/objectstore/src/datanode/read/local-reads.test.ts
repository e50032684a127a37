import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { StoreError } from '../../model/errors.js';
import { Command, createRequest } from '../../proto/datanode-types.js';
import { LocalReads } from './local-reads.js';
import type { ReadServiceDependencies } from './read-service.js';

const REQUEST = createRequest(Command.GetSmallFile, 1, 1);

function localReads(answer: () => Promise<never>, signal = new AbortController().signal) {
  const metrics = { failedReads: { increment: () => undefined } };
  const service = { requests: { answer }, metrics } as unknown as ReadServiceDependencies;
  const node = { address: 'localhost:1', timeoutMs: 10 };
  return new LocalReads(service, { ...node, runtime: nodeRuntime(), signal });
}

test('a local read gives up on a disk that hangs', async (t) => {
  // The watchdog's timer does not keep the process alive.
  const alive = setInterval(() => undefined, 1000);
  t.after(() => clearInterval(alive));
  const reads = localReads(() => new Promise(() => undefined));
  await assert.rejects(reads.call(REQUEST, undefined), { reason: 'Unavailable' });
});

test('a local read fails with the reasons that make a reader try another replica', async () => {
  const failing = (error: Error, signal?: AbortSignal) =>
    localReads(() => Promise.reject(error), signal).call(REQUEST, undefined);
  const corrupt = new StoreError('Corrupt', 'a flipped bit');
  await assert.rejects(failing(corrupt), { reason: 'Corrupt' });
  await assert.rejects(failing(new Error('EACCES')), { reason: 'Unavailable' });
  await assert.rejects(failing(corrupt, AbortSignal.abort()), { reason: 'Unavailable' });
});
