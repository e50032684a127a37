/** Faults in encoded bytes. The tests with a real MinIO show that intact ones are read. */
import assert from 'node:assert/strict';
import { createCipheriv } from 'node:crypto';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { isUnreadable } from '../report.js';
import { decrypt } from './dare.js';
import { decompress, expandBlock } from './s2.js';

const KEY = Buffer.alloc(32, 1);
const hex = (digits: string): Buffer => Buffer.from(digits.replaceAll(' ', ''), 'hex');
const byteByByte = (bytes: Buffer) => Readable.from([...bytes].map((byte) => Buffer.of(byte)));

function sealed(plain: string, number: number, isLast: boolean, upload = 0): Buffer {
  const header = Buffer.alloc(16);
  header.set([0x20, 1, plain.length - 1, 0, isLast ? 0x80 : 0, upload]);
  const nonce = Buffer.from(header.subarray(4)).fill(number, 8, 9);
  const cipher = createCipheriv('chacha20-poly1305', KEY, nonce, { authTagLength: 16 });
  cipher.setAAD(header.subarray(0, 4), { plaintextLength: plain.length });
  return Buffer.concat([header, cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
}

test('encrypted packages count only if they are whole, in order and of one upload', async () => {
  const [a, b, c] = [sealed('a', 0, false), sealed('b', 1, false), sealed('c', 2, true)];
  const open = (packages: Buffer[]) => text(decrypt(KEY, byteByByte(Buffer.concat(packages))));
  assert.equal(await open([a, b, c]), 'abc');
  const foreign = sealed('x', 1, false, 9);
  for (const packages of [
    [a, b],
    [b, a, c],
    [a, foreign, c],
    [a, b, c.subarray(0, -1)],
  ]) {
    await assert.rejects(open(packages), isUnreadable);
  }
});

test('a compressed block repeats its last offset, and reaches nothing outside itself', () => {
  assert.equal(`${expandBlock(hex('16 046162 0102 150005 060200 0063'))}`, `${'ab'.repeat(10)}ac`);
  for (const block of [
    '05 0061 0102',
    '05 0061 0100',
    '04 0061 0101',
    '06 0061 0101',
    '02 0461',
    'ffffff7f',
  ]) {
    assert.throws(() => expandBlock(hex(block)), isUnreadable, block);
  }
});

test('a compressed frame must fit its checksum', async () => {
  const open = (plain: string) =>
    text(
      decompress(
        byteByByte(Buffer.concat([hex('fe010000 00 010d0000 e5b08ac7'), Buffer.from(plain)])),
      ),
    );
  assert.equal(await open('123456789'), '123456789');
  await assert.rejects(open('123456780'), isUnreadable);
});
