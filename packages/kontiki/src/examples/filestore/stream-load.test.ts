import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FileStoreClient } from './client.js';
import { generateStreamLoad } from './stream-load.js';

test('a stream gets none of the options of the load, of which it would warn', async () => {
  const given: unknown[] = [];
  const writePacket = async () => ({ bytesWritten: 1 });
  const createWriteStream = (_path: string, _sizeBytes: number, options: unknown) => {
    given.push(options);
    return { on() {}, writePacket, close() {}, destroy() {} };
  };
  const { signal } = new AbortController();
  const load = { numFiles: 1, sizeBytes: 1, bufferBytes: 1, inFlight: 1, syncBytes: 1, signal };
  await generateStreamLoad({ createWriteStream } as unknown as FileStoreClient, load);
  assert.deepEqual(given, [{ signal }]);
});
