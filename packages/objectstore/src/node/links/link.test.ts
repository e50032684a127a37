import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeLinks, encodeLinks, type Link, MAX_LINKS, shortIdOf } from './link.js';

test('links survive their text, with times rounded down to 200 ms and at most 7 s', () => {
  const links = new Map<string, Link>([
    [shortIdOf('0123456789'), { quality: 'lossy', silentMs: { control: 2399, scmRaft: 0 } }],
    [shortIdOf('b'), { quality: 'sound', silentMs: { datanodeRaft: 1e9 } }],
  ]);
  assert.deepEqual(
    [...decodeLinks(encodeLinks(links))],
    [
      ['01234567', { quality: 'lossy', silentMs: { control: 2200, scmRaft: 0 } }],
      ['b       ', { quality: 'sound', silentMs: { datanodeRaft: 7000 } }],
    ],
  );
});

test('the longest view leaves room for the rest of a packet of 1,280 bytes', () => {
  const link: Link = { quality: 'sound', silentMs: {} };
  const links = Array.from({ length: MAX_LINKS }, (_, n) => [shortIdOf(`${n}`), link] as const);
  assert.ok(encodeLinks(new Map(links)).length < 850);
});

test('a text that makes no sense yields no steady link', () => {
  assert.deepEqual(
    [...decodeLinks('abcdefgh?!!!!cut')],
    [['abcdefgh', { quality: 'unsteady', silentMs: {} }]],
  );
});
