/**
 * Rewrites the metadata of a key as earlier releases of MinIO wrote it. No such release can be
 * installed, so `real-minio.test-support.ts` has a current one confirm that it reads the same.
 */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Decoder, encode } from '@msgpack/msgpack';
import { loadHashes } from '../drives/hashes.js';

const hashes = await loadHashes();
const BIG = { useBigInt64: true };
const valuesIn = (bytes: Uint8Array): unknown[] => [...new Decoder(BIG).decodeMulti(bytes)];

interface Stored {
  readonly DDir: Uint8Array;
  readonly EcM: number;
  readonly EcN: number;
  readonly EcBSize: number;
  readonly EcIndex: number;
  readonly EcDist: number[];
  readonly Size: number;
  readonly MTime: bigint;
  readonly MetaUsr: object;
}

function versionsIn(file: Uint8Array): { Versions: { V2Obj: Stored }[]; inline: unknown[] } {
  const [metadata, , ...inline] = valuesIn(file.subarray(8));
  const entries = valuesIn(metadata as Uint8Array).filter((_, at) => at > 3 && at % 2 === 0);
  const Versions = entries.map((one) => valuesIn(one as Uint8Array)[0] as { V2Obj: Stored });
  return { Versions: Versions.reverse(), inline };
}

/** The same versions in the format 1.0, which has no inline data, 1.1 or 1.2. */
export function olderXlMeta(file: Uint8Array, minor: 0 | 1 | 2): Buffer {
  const { Versions, inline } = versionsIn(file);
  const list = encode({ Versions }, BIG);
  if (minor === 0) return Buffer.concat([Buffer.from('XL2 1   '), list]);
  const values = [list, ...(minor === 2 ? [hashes.ofMetadata(list)] : []), ...inline];
  const head = Buffer.from(`XL2 \x01\x00${String.fromCharCode(minor)}\x00`, 'latin1');
  return Buffer.concat([head, ...values.map((one) => encode(one))]);
}

/** Changes the stored fields of each version of a key on one drive, which gets the format 1.1. */
export function editVersions(folder: string, change: (object: Stored) => object): void {
  const path = join(folder, 'xl.meta');
  const { Versions, inline } = versionsIn(readFileSync(path));
  for (const { V2Obj } of Versions) Object.assign(V2Obj, change(V2Obj));
  const values = [encode({ Versions }, BIG), ...inline].map((one) => encode(one));
  writeFileSync(path, Buffer.concat([Buffer.from('XL2 \x01\x00\x01\x00'), ...values]));
}

/** The `xl.json` of an object with one part, and `checksum` as the entry of that. */
export function xlJsonOf(file: Uint8Array, checksum: object): string {
  const object = versionsIn(file).Versions[0]?.V2Obj as Stored;
  const { Size: size, MTime } = object;
  const seconds = new Date(Number(MTime / 1_000_000n)).toISOString().slice(0, 19);
  return JSON.stringify({
    version: '1.0.1',
    format: 'xl',
    stat: { size, modTime: `${seconds}.${`${MTime}`.slice(-9)}Z` },
    erasure: {
      algorithm: 'klauspost/reedsolomon/vandermonde',
      data: object.EcM,
      parity: object.EcN,
      blockSize: object.EcBSize,
      index: object.EcIndex,
      distribution: object.EcDist,
      checksum: [{ name: 'part.1', ...checksum }],
    },
    minio: { release: 'RELEASE.2019-10-12T01-39-57Z' },
    meta: object.MetaUsr,
    parts: [{ number: 1, name: 'part.1', etag: '', size, actualSize: size }],
  });
}

/** For an object of one block. With `blake2b`, the shard has one checksum, in the JSON. */
export function toXlJson(folder: string, algorithm: 'highwayhash256S' | 'blake2b'): void {
  const file = readFileSync(join(folder, 'xl.meta'));
  const hex = Buffer.from(versionsIn(file).Versions[0]?.V2Obj.DDir ?? []).toString('hex');
  const data = join(folder, hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'));
  const shard = readFileSync(join(data, 'part.1')).subarray(algorithm === 'blake2b' ? 32 : 0);
  const sum = algorithm === 'blake2b' && {
    hash: createHash('blake2b512').update(shard).digest('hex'),
  };
  rmSync(data, { recursive: true });
  rmSync(join(folder, 'xl.meta'));
  writeFileSync(join(folder, 'part.1'), shard);
  writeFileSync(join(folder, 'xl.json'), xlJsonOf(file, { algorithm, ...sum }));
}

/** Gives keys of `content.test-support.ts` on one drive the older formats of `xl.meta`. */
export function ageDrive(drive: string): void {
  for (const [key, minor] of [
    ['plain/parts', 0],
    ['plain/described', 1],
    ['history/many', 2],
    ['history/deleted', 2],
  ] as const) {
    const path = join(drive, key, 'xl.meta');
    if (existsSync(path)) writeFileSync(path, olderXlMeta(readFileSync(path), minor));
  }
}
