import assert from 'node:assert/strict';
import type { LookupAddress } from 'node:dns';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { AddressBook, type AddressNote } from './address-book.js';

const at = (address: string): LookupAddress[] => [{ address, family: 4 }];
const unmoved = () => assert.fail('the name has not moved');

/** A book whose lookups the test settles. */
function open(post: (note: AddressNote) => void = () => undefined) {
  const lookups: { resolve(found: LookupAddress[]): void; reject(error: Error): void }[] = [];
  const clock = { nowMs: 0 };
  const book = new AddressBook({
    lookup: () => new Promise((resolve, reject) => lookups.push({ resolve, reject })),
    post,
    nowMs: () => clock.nowMs,
  });
  const learn = async (address: string) => {
    const first = book.resolve('a', unmoved);
    lookups.pop()!.resolve(at(address));
    assert.deepEqual(await first, at(address));
    await turn();
    clock.nowMs += 1000;
  };
  return { book, lookups, clock, learn };
}

test('a known name waits for no lookup, and keeps its address when lookups fail', async () => {
  const { book, lookups, clock, learn } = open();
  await learn('192.0.2.1');
  for (let round = 0; round < 3; round++) {
    assert.deepEqual(await book.resolve('a', unmoved), at('192.0.2.1'));
    assert.deepEqual(await book.resolve('a', unmoved), at('192.0.2.1'));
    assert.equal(lookups.length, 1);
    clock.nowMs += 10_000;
    lookups.pop()!.reject(new Error('EAI_AGAIN'));
    await turn();
    await book.resolve('a', unmoved);
    assert.equal(lookups.length, 0, 'a slow lookup is followed by a pause');
    clock.nowMs += 10_000;
  }
});

test('a new address is reported to those who got the old one, and is used next', async () => {
  const { book, lookups, learn } = open();
  await learn('192.0.2.1');
  let moves = 0;
  await book.resolve('a', () => moves++);
  await book.resolve('a', () => moves++);
  lookups.pop()!.resolve(at('192.0.2.2'));
  await turn();
  assert.equal(moves, 2);
  assert.deepEqual(await book.resolve('a', unmoved), at('192.0.2.2'));
});

test('a name that was never resolved fails with its lookup, and is looked up again', async () => {
  const { book, lookups, learn } = open();
  const first = book.resolve('a', unmoved);
  lookups.pop()!.reject(new Error('ENOTFOUND'));
  await assert.rejects(first, /ENOTFOUND/);
  await turn();
  await learn('192.0.2.1');
});

test('a new thread gets the address from another while the name server is silent', async () => {
  const old = open((note) => queueMicrotask(() => fresh.book.receive(note)));
  const fresh = open((note) => queueMicrotask(() => old.book.receive(note)));
  await old.learn('192.0.2.1');
  assert.deepEqual(await fresh.book.resolve('a', unmoved), at('192.0.2.1'));
});
