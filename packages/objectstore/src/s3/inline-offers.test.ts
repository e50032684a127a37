import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InlineOffers } from './inline-offers.js';
import { Tally, tallyBytesOf } from './tally.js';

/** The gateways of one node. `begin` starts an upload that never ends, and says if it is inline. */
function nodeWith(threads: number) {
  const clock = { now: 0, nowMs: () => clock.now };
  const memory = new SharedArrayBuffer(tallyBytesOf(threads));
  const tallies = Array.from({ length: threads }, (_, row) => new Tally(memory, row));
  const gateways = tallies.map((tally) => new InlineOffers(clock, tally));
  const begin = (row: number): boolean | undefined => {
    let offered: boolean | undefined;
    void gateways[row]!.upload((isInline) => {
      offered = isInline;
      return new Promise(() => undefined);
    });
    return offered;
  };
  return { clock, tallies, gateways, begin };
}

test('tiny uploads get blocks once the threads of a node have more than 16 together', () => {
  const { begin } = nodeWith(4);
  const offers = Array.from({ length: 20 }, (_, n) => begin(n % 4));
  assert.deepEqual(offers, [...Array(16).fill(true), ...Array(4).fill(false)]);
});

test('an upload that has ended or failed no longer counts', async () => {
  const { gateways, begin } = nodeWith(2);
  for (let n = 0; n < 20; n++) {
    await gateways[0]!.upload(async () => undefined);
    await assert.rejects(
      gateways[0]!.upload(() => Promise.reject(new Error('refused'))),
      /refused/,
    );
  }
  assert.equal(begin(1), true);
});

test('the uploads of a thread that has died no longer count', () => {
  const { clock, tallies, begin } = nodeWith(2);
  for (let n = 0; n < 20; n++) begin(0);
  assert.equal(begin(1), false);
  tallies[0]!.clear();
  clock.now += 1000;
  assert.equal(begin(1), true);
});
