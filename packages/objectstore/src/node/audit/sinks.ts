/** Where the audit log goes: a file, standard output, or a webhook. */
import { write } from 'node:fs';
import { appendFile, open } from 'node:fs/promises';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { codeOf } from '../../common/files.js';
import type { PostJson } from '../../om/index.js';
import type { AuditWebhook } from '../config/audit-options.js';
import type { Sink } from './sink-queue.js';

const MODE = 0o640;
const WRITING = { batchLines: 5000, concurrency: 1 };
const READ_BYTES = 512 * 1024;
const DEFAULT_WEBHOOK_BATCH = 100;
/** With these, a receiver refuses the body itself, so a repetition would block the queue. */
const FINAL_STATUSES = [400, 413, 422];

/** Rejects unless the file can be created or appended to. */
export const checkAuditFile = (path: string): Promise<void> => appendFile(path, '', { mode: MODE });

/** This sink opens the file for each write, so the file can be renamed or truncated at any time. */
export function fileSink(path: string): Sink {
  let mayBeTorn = false;
  return {
    ...WRITING,
    name: path,
    // Opening, writing and closing the file cost as much as several small requests.
    gatherMs: 200,
    async deliver(lines) {
      const text = `${mayBeTorn ? '\n' : ''}${lines.join('\n')}\n`;
      const file = await open(path, 'a', MODE);
      mayBeTorn = true;
      await file.appendFile(text).finally(() => file.close());
      mayBeTorn = false;
      return true;
    },
  };
}

/** `process.stdout` would block the main thread on a file or a terminal. */
export function outputSink(): Sink {
  const writeSome = promisify(write);
  return {
    ...WRITING,
    name: 'standard output',
    async deliver(lines, signal) {
      for (let rest = Buffer.from(`${lines.join('\n')}\n`); rest.length > 0; ) {
        try {
          rest = rest.subarray((await writeSome(1, rest)).bytesWritten);
        } catch (error) {
          if (codeOf(error) !== 'EAGAIN') throw error;
          await setTimeout(10, undefined, { signal });
        }
      }
      return true;
    },
  };
}

export function webhookSink(webhook: AuditWebhook, postJson: PostJson): Sink {
  const { url, token, batchSize = DEFAULT_WEBHOOK_BATCH } = webhook;
  return {
    // The path and the query may be secret.
    name: `the webhook at ${new URL(url).host}`,
    batchLines: batchSize,
    concurrency: batchSize === 1 ? 8 : 1,
    async deliver(lines, signal) {
      const body = `${lines.join('\n')}\n`;
      try {
        await postJson({ url, body, ...(token && { authorization: token }) }, signal);
        return true;
      } catch (error) {
        if (FINAL_STATUSES.includes(Reflect.get(Object(error), 'status'))) return false;
        throw error;
      }
    },
  };
}

/** The whole lines in the last `maxBytes` of a file, if it exists, in groups, newest first. */
export async function* lastLinesOf(path: string, maxBytes: number): AsyncGenerator<string[]> {
  const file = await open(path).catch((error) =>
    codeOf(error) === 'ENOENT' ? undefined : Promise.reject(error),
  );
  if (file === undefined) return;
  try {
    const { size } = await file.stat();
    let rest = Buffer.alloc(0);
    for (let end = size; end > Math.max(0, size - maxBytes); end -= READ_BYTES) {
      const start = Math.max(0, end - READ_BYTES);
      const chunk = Buffer.alloc(end - start);
      await file.read(chunk, 0, chunk.length, start);
      const bytes = Buffer.concat([chunk, rest]);
      const first = start === 0 ? 0 : bytes.indexOf('\n') + 1 || bytes.length;
      rest = bytes.subarray(0, first);
      yield bytes.toString('utf8', first).split('\n').reverse();
    }
  } finally {
    await file.close();
  }
}
