/** Writes a snapshot of the store directly, which is much faster than sending all its items. */
import { closeSync, openSync, writeFileSync } from 'node:fs';

/** The revision of all items, and the log index of the snapshot. */
export const SNAPSHOT_INDEX = 1_000;
const BATCH = 10_000;

/** Prefixes up to 16 KiB with their length, as a varint. */
function delimited(...parts: Uint8Array[]): Buffer {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const prefix = length < 128 ? [length] : [128 | (length & 127), length >> 7];
  return Buffer.concat([Buffer.from(prefix), ...parts]);
}

function bytesField(number: number, ...parts: Uint8Array[]): Buffer {
  return Buffer.concat([Buffer.of((number << 3) | 2), delimited(...parts)]);
}

function doubleField(number: number, value: number): Buffer {
  const field = Buffer.alloc(9, (number << 3) | 1);
  field.writeDoubleLE(value, 1);
  return field;
}

/** The records are those of the store's `store.proto`: a head, then the items in key order. */
export function writeSnapshot(path: string, count: number, keyBytes: number): void {
  const file = openSync(path, 'w');
  const head = [
    Buffer.of(1 << 3, 1),
    doubleField(2, SNAPSHOT_INDEX),
    doubleField(3, SNAPSHOT_INDEX),
  ];
  writeFileSync(file, delimited(bytesField(1, ...head)));
  const record = delimited(
    bytesField(
      2,
      bytesField(1, Buffer.alloc(keyBytes, 'k')),
      bytesField(2, Buffer.from('8 bytes.')),
      doubleField(3, SNAPSHOT_INDEX),
      doubleField(4, SNAPSHOT_INDEX),
      doubleField(5, 1),
    ),
  );
  const keyAt = record.indexOf('kkkkkkkkkk');
  const batch = Buffer.alloc(BATCH * record.length, record);
  for (let first = 0; first < count; first += BATCH) {
    const size = Math.min(BATCH, count - first);
    for (let i = 0; i < size; i++) {
      batch.write(String(first + i).padStart(10, '0'), i * record.length + keyAt);
    }
    writeFileSync(file, batch.subarray(0, size * record.length));
  }
  closeSync(file);
}
