/** For operations that read stored bytes without sending them, and so may be silent for long. */
import { type Content, readContent } from '../../client/data/encryption.js';
import type { ChecksumAlgorithm, ObjectChecksum } from '../../model/namespace.js';
import { checksumOf } from '../body/checksums.js';
import { BodyHashes } from '../body/hashing.js';
import type { Payload } from '../body/payload.js';
import type { BucketCall } from '../call.js';
import { XML_TYPE } from '../http/reply.js';
import { XML_DECLARATION } from '../xml/write.js';

export type StoredContent = Content & { readonly dataKey: Buffer | undefined };

/** Sends 200 and then spaces while `work` is slow, because clients wait only so long for a byte. */
export async function withHeartbeat<Result>(
  { exchange, services }: BucketCall,
  headers: readonly string[],
  work: Promise<Result>,
): Promise<Result> {
  const schedule = () => services.runtime.timers.schedule(services.settings.heartbeatMs, beat);
  const beat = (): void => {
    const isFirst = exchange.status === 0;
    if (isFirst) exchange.begin(200, [...headers, ...XML_TYPE], undefined);
    exchange.writeNow(Buffer.from(isFirst ? XML_DECLARATION : ' '));
    timer = schedule();
  };
  let timer = schedule();
  try {
    return await work;
  } finally {
    timer.cancel();
  }
}

/** Calls `use` with a range of the source, and ends the read whatever happens. */
export async function withBytes<Result>(
  { services, exchange }: BucketCall,
  content: StoredContent,
  range: { readonly start: number; readonly end: number },
  use: (payload: Payload) => Promise<Result>,
): Promise<Result> {
  let chunks: AsyncIterator<Uint8Array> | undefined;
  const options = { ...range, signal: exchange.signal, buffers: services.slices };
  try {
    return await use({
      length: range.end - range.start,
      isStored: true,
      algorithm: undefined,
      digestNames: [],
      async read() {
        chunks ??= readContent(services.data, content, content.dataKey, options)[
          Symbol.asyncIterator
        ]();
        const next = await chunks.next();
        return next.done ? undefined : next.value;
      },
      // The read has verified the stored checksums.
      verify: () => undefined,
    });
  } finally {
    await chunks?.return?.();
  }
}

export async function calculateChecksum(
  call: BucketCall,
  content: StoredContent,
  algorithm: ChecksumAlgorithm,
): Promise<ObjectChecksum | undefined> {
  using hashes = new BodyHashes(call.services, [algorithm]);
  await call.services.copies.run(() =>
    withBytes(call, content, { start: 0, end: content.size }, async (payload) => {
      const slabs = hashes.pass(payload);
      while (!(await slabs.next()).done);
    }),
  );
  return checksumOf(await hashes.digests(), algorithm);
}
