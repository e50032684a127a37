/** Requests that compare a policy with many names. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { texts } from '../http-client.test-support.js';
import { type TestStore, x } from '../store.test-support.js';
import { policyOf } from './access.test-support.js';

const KEYS = [...'abcdefgh'];
const body = x('Delete', ...KEYS.map((key) => x('Object', x('Key', key))));

export function describeBatches(store: TestStore): void {
  const { alice } = store;

  describe('batches', () => {
    it('S3-70b: leaves the keys beyond its steps to another request', async () => {
      const b = await store.bucket();
      const Resource = `arn:aws:s3:::${b.slice(1)}/${'x'.repeat(900)}`;
      const denial = { Effect: 'Deny', Principal: '*', Action: 's3:DeleteObject', Resource };
      await alice.expect(204, `PUT ${b}?policy`, { body: policyOf(denial) });
      for (const key of KEYS) await alice.put(`${b}/${key}`);
      // Each key takes a little less than 1,000 steps.
      await using gateway = await store.gateway({ settings: { maxBatchSteps: 2500 } });
      const { text } = await gateway.client.expect(200, `POST ${b}?delete`, { body });
      assert.deepEqual(texts(text, 'Code'), Array(5).fill('SlowDown'));
      assert.deepEqual(texts((await alice.get(b)).text, 'Key'), KEYS.slice(3));
    });

    it('S3-70a: gives the event loop back after each key or bucket that takes long', async () => {
      const real = nodeRuntime();
      let aheadMs = 0;
      let pauses = 0;
      const runtime: typeof real = {
        ...real,
        clock: {
          wallTimeMs: () => real.clock.wallTimeMs(),
          nowMs() {
            aheadMs += 10;
            return real.clock.nowMs() + aheadMs;
          },
        },
        timers: Object.assign(Object.create(real.timers), {
          schedule(delayMs: number, task: () => void) {
            if (delayMs === 0) pauses++;
            return real.timers.schedule(delayMs, task);
          },
        }),
      };
      await using gateway = await store.gateway({ runtime });
      const b = await store.bucket();
      await gateway.client.expect(200, `POST ${b}?delete`, { body });
      assert.equal(pauses, KEYS.length);
      const { text } = await gateway.client.get(`/?prefix=${b.slice(1)}`);
      assert.equal(pauses, KEYS.length + texts(text, 'Bucket').length);
    });
  });
}
