import assert from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { sizeDelimitedEncode } from '@bufbuild/protobuf/wire';
import { ItemSchema, SnapshotRecordSchema } from './gen/store_pb.js';
import { decodeItemRecord, encodeItemRecord } from './item-records.js';
import { ItemTree } from './item-tree.js';
import { pack, unpack } from './packed-item.js';

const ITEMS = ['a', '\ufeffé\u{1f600}', 'k'.repeat(4_096)].flatMap((key) =>
  [0, 1, 127, 256, 257, 20_000].flatMap((length) =>
    [0, 128, Number.MAX_SAFE_INTEGER].map((number) => {
      const value = Uint8Array.from({ length }, (_, i) => 255 - i);
      const numbers = { createdRevision: 1, revision: number, version: 300, leaseId: number };
      return create(ItemSchema, { key, value, ...numbers });
    }),
  ),
);

test('item records are those of the generated code', () => {
  for (const item of ITEMS) {
    const record = create(SnapshotRecordSchema, { record: { case: 'item', value: item } });
    const expected = sizeDelimitedEncode(SnapshotRecordSchema, record);
    assert.deepEqual(new Uint8Array(encodeItemRecord(item)), expected);
    const bytes = Buffer.from(toBinary(SnapshotRecordSchema, record));
    const read = decodeItemRecord(bytes) ?? assert.fail();
    assert.deepEqual({ ...read, value: new Uint8Array(read.value) }, item);
    assert.equal(decodeItemRecord(bytes.subarray(0, -1)), undefined);
  }
});

test('a small item is packed into a string, and every item survives packing', () => {
  for (const item of ITEMS) {
    const packed = pack(item);
    assert.equal(typeof packed === 'string', item.value.length <= 256);
    assert.deepEqual(unpack(item.key, packed), item);
  }
});

test('the footprint returns to zero', () => {
  const tree = new ItemTree();
  for (const item of ITEMS) tree.set(item);
  assert.ok(tree.footprint.bytes > tree.footprint.heapBytes + 50_000);
  for (const { key } of ITEMS) tree.delete(key);
  assert.deepEqual(tree.footprint, { bytes: 0, heapBytes: 0 });
});
