import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { eventually } from 'kontiki/testing';

export const PACKET_BYTES = 1 << 20;

/** A file of `sizeBytes` that repeats `content`, whose length is a multiple of the packet size. */
export function* packetsOf(content: Uint8Array, sizeBytes: number): Generator<Uint8Array> {
  for (let offset = 0; offset < sizeBytes; offset += PACKET_BYTES) {
    const start = offset % content.length;
    yield content.subarray(start, start + Math.min(PACKET_BYTES, sizeBytes - offset));
  }
}

async function hashOf(chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Promise<string> {
  const hash = createHash('sha1');
  for await (const chunk of chunks) hash.update(chunk);
  return hash.digest('hex');
}

/** Rejects unless each directory comes to hold exactly `count` files with what was sent. */
export async function checkFiles(
  directories: readonly string[],
  count: number,
  packets: Iterable<Uint8Array>,
): Promise<void> {
  const expected = await hashOf(packets);
  for (const directory of directories) {
    // A follower may still be applying, and deleting older versions.
    const isRight = async (): Promise<boolean> => {
      const names = await readdir(directory);
      if (names.length !== count) return false;
      const read = (name: string) =>
        hashOf(createReadStream(join(directory, name), { highWaterMark: PACKET_BYTES }));
      const hashes = await Promise.allSettled(names.map(read));
      return hashes.every((hash) => hash.status === 'fulfilled' && hash.value === expected);
    };
    await eventually(`${directory} holds the ${count} files that were sent`, isRight);
  }
}
