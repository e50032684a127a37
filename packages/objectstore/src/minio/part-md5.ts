/** The MD5 of a part, from slices of any length. Large parts share the work with each other. */
import { createHash } from 'node:crypto';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { MD5_BLOCK_BYTES } from '../model/codec/md5-kernel.js';
import { type Md5Job, Md5Lanes } from '../s3/body/md5-lanes.js';

const MIN_SHARED_BYTES = 256 * 1024;

let lanes: Md5Lanes | undefined;

export function startMd5(size: number): Md5Job {
  if (size < MIN_SHARED_BYTES) {
    const hash = createHash('md5');
    return {
      update: (bytes) => void hash.update(bytes),
      digest: async () => hash.digest(),
      release: () => undefined,
    };
  }
  lanes ??= new Md5Lanes(nodeRuntime().timers, NULL_LOGGER);
  const job = lanes.start();
  /** What has not filled one of MD5's blocks yet. A lane takes less only at the end. */
  let rest: Uint8Array = new Uint8Array();
  return {
    update(slice) {
      const bytes = rest.length === 0 ? slice : Buffer.concat([rest, slice]);
      const whole = bytes.length - (bytes.length % MD5_BLOCK_BYTES);
      job.update(bytes.subarray(0, whole));
      rest = bytes.subarray(whole);
    },
    digest() {
      job.update(rest);
      return job.digest();
    },
    release: () => job.release(),
  };
}
