import type { TestContext } from 'node:test';
import { MessagePool } from 'kontiki/internal';

/** Overwrites every lent buffer when it is given back, so that any later use of it shows. */
export function overwriteReturnedBuffers(t: TestContext): { count: number } {
  const returned = { count: 0 };
  const pool = MessagePool.prototype as unknown as { giveBack(buffer: ArrayBufferLike): void };
  const { giveBack } = pool;
  t.mock.method(pool, 'giveBack', function (this: unknown, buffer: ArrayBufferLike) {
    returned.count++;
    new Uint8Array(buffer).fill(0xee);
    giveBack.call(this, buffer);
  });
  return returned;
}
