/**
 * Kontiki's client as a load program; see `load-program.ts`.
 *
 *   node kontiki-load.js BUCKET ADDRESSES [CA CERTIFICATE KEY]
 */
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { ObjectStore } from 'kontiki-objectstore';
import { Content } from './content.js';
import { runLoop } from './loop.js';

const SMALL_BYTES = 1 << 20;

const [bucket = '', addresses, ...tlsFiles] = process.argv.slice(2);
const [trustCertificates, certificateChain, privateKey] = tlsFiles.map((one) => readFileSync(one));
const tls =
  trustCertificates && certificateChain && privateKey
    ? { trustCertificates, certificateChain, privateKey, mutual: true }
    : undefined;
const content = new Content();
const store = await ObjectStore.connect(addresses, { tls });
const overRaft = await ObjectStore.connect(addresses, { tls, transfer: { writePath: 'raft' } });

async function transfer(verb: string, key: string, index: number, size: number): Promise<void> {
  if (verb === 'read') {
    const verifier = content.verifier(index, 0, size);
    await store.read(bucket, key, verifier.take);
    verifier.finish();
    return;
  }
  const body = size <= SMALL_BYTES ? content.slice(index, 0, size) : content.chunks(index, size);
  await (verb === 'raft' ? overRaft : store).put(bucket, key, body, { size });
}

await store.createBucket(bucket);
console.log(JSON.stringify({ event: 'ready' }));
for await (const line of createInterface(process.stdin)) {
  const [verb = '', prefix, ...numbers] = line.split(' ');
  const [size = 0, inFlight = 1, count = 0, seconds = 0] = numbers.map(Number);
  const timing = await runLoop({ inFlight, count, seconds }, (index) =>
    transfer(verb, `${prefix}/${index}`, index, size),
  );
  console.log(JSON.stringify({ event: 'done', ...timing }));
}
await Promise.all([store.close(), overRaft.close()]);
