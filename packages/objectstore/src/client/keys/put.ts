/** What `ObjectStore.put` and the parts of a multipart upload have in common. */

import { Readable } from 'node:stream';
import { addAbortListener, removeAbortListener } from '../../common/signals.js';
import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { StoreError } from '../../model/errors.js';
import type { BucketSettings, KeyAttributes } from '../../model/namespace.js';
import { plainSizeOf } from '../../model/segments.js';
import type { Conditions, WrittenData } from '../../rpc/api/om-api.js';
import type { ByteSource, DataAccess } from '../data/data-access.js';
import type { PutOptions } from '../object-options.js';

export function attributesOf({ contentType, metadata, tags }: PutOptions): KeyAttributes {
  return {
    ...(contentType !== undefined && { headers: [['content-type', contentType]] }),
    ...(metadata && { metadata: Object.entries(metadata) }),
    ...(tags && { tags: Object.entries(tags) }),
  };
}

export function conditionsOf({ ifMatch, ifNoneMatch }: PutOptions): { conditions?: Conditions } {
  if (ifMatch === undefined && ifNoneMatch === undefined) return {};
  const unquoted = (etag: string): string[] => [etag.replace(/^(?:W\/)?"(.*)"$/, '$1')];
  return {
    conditions: {
      ...(ifMatch !== undefined && { ifMatch: unquoted(ifMatch) }),
      ...(ifNoneMatch !== undefined && { ifNoneMatch: unquoted(ifNoneMatch) }),
    },
  };
}

/** Writes a body and commits it. `check` runs first if the body may be large, to fail early. */
export async function writeBody<Result>(
  access: DataAccess,
  body: string | ByteSource,
  options: Pick<PutOptions, 'signal' | 'size' | 'onProgress'>,
  steps: {
    check(): Promise<unknown>;
    defaults(): Promise<{ readonly redundancy: BucketSettings['redundancy'] }>;
    /** Resolves to what encrypts the body, if that is wanted. */
    encrypter(): Promise<((source: ByteSource) => ByteSource) | undefined>;
    commit(data: WrittenData): Promise<Result>;
  },
): Promise<Result> {
  const { signal, onProgress } = options;
  const source = sourceOf(body);
  const totalBytes = options.size ?? (source instanceof Uint8Array ? source.length : undefined);
  const stream = source instanceof Readable ? source : undefined;
  // The iteration rethrows the stream's error; until it begins, there must be a listener.
  stream?.on('error', () => undefined);
  const destroy = (): void => void stream?.destroy(signal?.reason);
  addAbortListener(signal, destroy);
  let data: WrittenData | undefined;
  try {
    if (totalBytes === undefined || totalBytes > SMALL_BLOCK_BYTES) await steps.check();
    const encrypter = await steps.encrypter();
    const { redundancy } = await steps.defaults();
    const sizeOf = (stored: number): number =>
      encrypter ? Math.max(0, plainSizeOf(stored)) : stored;
    const report =
      onProgress && ((bytes: number) => onProgress({ bytes: sizeOf(bytes), totalBytes }));
    data = await access.write(encrypter?.(source) ?? source, {
      signal,
      redundancy,
      onProgress: report,
    });
    if (totalBytes !== undefined && sizeOf(data.size) !== totalBytes) {
      const size = sizeOf(data.size);
      const what = `the body has ${size} bytes, not the ${totalBytes} of the option "size"`;
      throw new StoreError('InvalidArgument', `${what}; nothing was stored`);
    }
    return await steps.commit(data);
  } catch (error) {
    stream?.destroy();
    if (data !== undefined) access.discard(data);
    throw error;
  } finally {
    removeAbortListener(signal, destroy);
  }
}

function sourceOf(body: unknown): ByteSource {
  if (typeof body === 'string') return Buffer.from(body);
  const isObject = typeof body === 'object' && body !== null;
  if (isObject && (Symbol.asyncIterator in body || Symbol.iterator in body)) {
    return body as ByteSource;
  }
  throw new StoreError('InvalidArgument', 'the body must be text, a Uint8Array or a stream');
}
