/** Reaches OpenID providers from this machine. */
import { createReadStream } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import type { ProviderIo } from '../om/index.js';
import type { Outgoing } from './outgoing/outgoing.js';

const TIMEOUT_MS = 10_000;
const MAX_BYTES = 1024 * 1024;

async function readAll(source: AsyncIterable<Buffer>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of source) {
    size += chunk.length;
    if (size > MAX_BYTES) throw new RangeError('it has more than 1 MiB');
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** It does not wait for the task to end, since a drive that hangs ignores the signal. */
function inTime<Result>(
  outer: AbortSignal,
  task: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const late = new AbortController();
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      reject(new Error(`no reply within ${TIMEOUT_MS / 1000} s`));
      late.abort();
    }, TIMEOUT_MS);
    void task(AbortSignal.any([outer, late.signal]))
      .then(resolve, reject)
      .then(() => clearTimeout(timer));
  });
}

export const providerIoOf = (outgoing: Pick<Outgoing, 'request'>): ProviderIo => ({
  send: ({ url, body, ...options }, outer) =>
    inTime(outer, async (signal) => {
      const request = await outgoing.request(url, { ...options, signal, isAlone: true });
      const reply = await new Promise<IncomingMessage>((resolve, reject) => {
        request.on('response', resolve).on('error', reject).end(body);
      });
      const text = (await readAll(reply)).toString();
      const headers = { 'content-type': reply.headers['content-type'] ?? '' };
      return new Response(text || null, { status: reply.statusCode ?? 502, headers });
    }),
  readFile: (path, outer) =>
    inTime(outer, async (signal) => {
      const bytes = await readAll(createReadStream(path, { signal }));
      const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)];
      return new TextDecoder(encoding).decode(bytes).replace(/\r\n?/g, '\n').trim();
    }),
});
