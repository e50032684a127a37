/** Uploads blocks without ever finishing, and says when some are durable. Its parent kills it. */
import { ObjectStore } from 'kontiki-objectstore';
import { bytesOf, valueFor } from './contents.js';
import { BLOCK_BYTES, BUCKET, WAIT_MS } from './settings.js';

const [addresses, key = ''] = process.argv.slice(2);
process.on('disconnect', () => process.exit(1));

async function* body(): AsyncGenerator<Uint8Array> {
  yield bytesOf(valueFor('abandoned', 3 * BLOCK_BYTES));
  await new Promise(() => undefined);
}

const transfer = { blockBytes: BLOCK_BYTES };
const store = await ObjectStore.connect(addresses, { transfer, connectTimeoutMs: WAIT_MS });
await store.put(BUCKET, key, body(), { onProgress: () => process.send?.('durable') });
