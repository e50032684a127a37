/** The program of a thread of `ChecksumThreads`. It replies to each value with its CRC-32C. */
import { parentPort } from 'node:worker_threads';
import { crc32c } from '@node-rs/crc32';

parentPort?.on('message', (data: Uint8Array) => parentPort?.postMessage(crc32c(data)));
