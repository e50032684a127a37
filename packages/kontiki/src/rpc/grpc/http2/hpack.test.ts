import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ErrorCode, Http2Error } from './frames.js';
import { encodeHeaders, HeaderDecoder } from './hpack.js';
import { decodeHuffman } from './huffman.js';

const hex = (text: string) => Buffer.from(text, 'hex');
const decode = (block: Buffer, decoder = new HeaderDecoder(65_536)) => {
  const headers = decoder.decode(block);
  return typeof headers === 'number' ? headers : { ...headers };
};

test('decodes the requests of RFC 7541, C.4, which share a table', () => {
  const decoder = new HeaderDecoder(65_536);
  const first = {
    ':method': 'GET',
    ':scheme': 'http',
    ':path': '/',
    ':authority': 'www.example.com',
  };
  assert.deepEqual(decode(hex('828684418cf1e3c2e5f23a6ba0ab90f4ff'), decoder), first);
  const second = { ...first, 'cache-control': 'no-cache' };
  assert.deepEqual(decode(hex('828684be5886a8eb10649cbf'), decoder), second);
  const third = {
    ...first,
    ':scheme': 'https',
    ':path': '/index.html',
    'custom-key': 'custom-value',
  };
  assert.deepEqual(decode(hex('828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf'), decoder), third);
});

test('decodes the longest Huffman codes, and refuses bad padding and the end symbol', () => {
  assert.equal(decodeHuffman(hex('fffffff3')), '\n');
  assert.equal(decodeHuffman(hex('fffffbbf')), '\xff');
  for (const bad of ['00', '1fff', 'ffffffff']) {
    assert.throws(() => decodeHuffman(hex(bad)), Http2Error, bad);
  }
});

test('evicts the oldest fields, and everything when the table shrinks', () => {
  const decoder = new HeaderDecoder(65_536);
  const indexed = (name: string) =>
    encodeHeaders({ [name]: 'x'.repeat(2_000) }, false).fill(64, 0, 1);
  for (const name of ['a', 'b', 'c']) decoder.decode(indexed(name));
  assert.deepEqual(Object.keys(decode(hex('bebf'), decoder)), ['c', 'b']);
  assert.throws(() => decoder.decode(hex('c0')), /unknown index 64/);
  assert.throws(() => decoder.decode(hex('20be')), /unknown index 62/);
});

test('decodes what it encodes, with pseudo-headers first', async () => {
  const names = fc.stringMatching(/^:?[a-z][a-z-]{0,200}$/);
  const values = fc.string({ maxLength: 20_000, size: 'medium' });
  await fc.assert(
    fc.property(fc.dictionary(names, values), fc.boolean(), (headers, clearsTable) => {
      const decoded = decode(encodeHeaders(headers, clearsTable));
      assert.deepEqual(decoded, { ...headers });
      assert.match(
        Object.keys(decoded)
          .map((name) => name[0])
          .join(''),
        /^:*[a-z]*$/,
      );
    }),
  );
});

test('refuses the stream of invalid or excessive headers', () => {
  for (const headers of [{ Upper: 'x' }, { a: 'line\nfeed' }, { 'a b': '' }, { '': 'x' }]) {
    const block = encodeHeaders(headers as Record<string, string>, false);
    assert.equal(decode(block), ErrorCode.PROTOCOL_ERROR);
  }
  assert.equal(decode(hex('8485')), ErrorCode.PROTOCOL_ERROR, 'two paths');
  const large = encodeHeaders({ a: 'x'.repeat(4_000) }, false).fill(64, 0, 1);
  const references = Buffer.alloc(60_000, 0xbe);
  assert.equal(decode(Buffer.concat([large, references])), ErrorCode.ENHANCE_YOUR_CALM);
});

test('arbitrary bytes are decoded or refused as a protocol error', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      try {
        decode(Buffer.from(bytes));
      } catch (error) {
        assert.ok(error instanceof Http2Error);
      }
    }),
    { numRuns: 2_000 },
  );
});
