import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { test } from 'node:test';
import { HmacKey } from './hmac-key.js';

test("a key signs one text after the other as Node's HMAC-SHA256 does", () => {
  const texts = ['', 'a', 'x'.repeat(55), 'x'.repeat(56), 'é€😀\ud800', 'y'.repeat(20_000), 'a'];
  for (const length of [0, 1, 32, 64, 65, 200]) {
    const bytes = Uint8Array.from({ length }, (_, at) => 251 * at + 7);
    const key = new HmacKey(bytes);
    for (const text of texts) {
      assert.equal(key.sign(text), createHmac('sha256', bytes).update(text).digest('hex'));
    }
  }
});
