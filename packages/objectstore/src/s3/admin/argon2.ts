/**
 * Argon2id with the parameters of MinIO's clients. One key takes 64 MiB and a few tenths of a
 * second, so each is derived on a thread of its own that then ends, and one at a time.
 */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { Worker } from 'node:worker_threads';
import { S3Error } from '../errors.js';

const MAX_WAITING_KEYS = 32;

const PARAMETERS = { iterations: 1, memorySize: 64 * 1024, parallelism: 4, hashLength: 32 };
const PROGRAM = `
  const { parentPort, workerData: { library, options } } = require('node:worker_threads');
  require(library).argon2id(options).then((key) => parentPort.postMessage(key));`;

let waiting = 0;
let latest: Promise<unknown> = Promise.resolve();

export function deriveArgon2Key(password: string, salt: Uint8Array): Promise<Uint8Array> {
  if (waiting >= MAX_WAITING_KEYS) {
    const message = 'Too many calls of the admin API wait for their keys. Send fewer at a time.';
    return Promise.reject(new S3Error('SlowDown', message));
  }
  waiting++;
  const derived = latest.then(() => deriveOnThread(password, salt)).finally(() => waiting--);
  latest = Promise.allSettled([derived]);
  return derived;
}

async function deriveOnThread(password: string, salt: Uint8Array): Promise<Uint8Array> {
  const library = createRequire(import.meta.url).resolve('hash-wasm/dist/argon2.umd.min.js');
  const options = { ...PARAMETERS, password, salt: Uint8Array.from(salt), outputType: 'binary' };
  const worker = new Worker(PROGRAM, {
    eval: true,
    workerData: { library, options },
    execArgv: [],
  });
  try {
    const [key] = await once(worker, 'message');
    return key;
  } finally {
    await worker.terminate();
  }
}
