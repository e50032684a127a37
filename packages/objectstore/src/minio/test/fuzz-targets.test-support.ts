/**
 * The parsers of MinIO's files, for `npm run fuzz`. Each may only refuse its input as unreadable.
 */
import assert from 'node:assert/strict';
import { encode } from '@msgpack/msgpack';
import { expandBlock } from '../decode/s2.js';
import { parseFsJson } from '../drives/folder-source.js';
import { parseBinFile, parseFormat } from '../drives/open.js';
import { judgeVersions } from '../drives/quorum.js';
import { type DriveVersion, parseXlJson, parseXlMeta } from '../drives/xl-meta.js';
import { describeVersion } from '../object-fields.js';
import { orUnreadable } from '../report.js';
import { readFixture } from './fixture.test-support.js';
import { olderXlMeta, xlJsonOf } from './older-formats.test-support.js';

const fileAt = (path: string): Uint8Array => readFixture().files[`d1/${path}`] as Uint8Array;
const KEYS = ['plain/described', 'plain/parts', 'history/back', 'locked/kept'];
const metas = KEYS.map((key) => fileAt(`${key}/xl.meta`));

/** The checksum would stop nearly every mutation, so it is replaced by this constant. */
const SUM = 0x01020304;
function withConstantSum(file: Uint8Array): Uint8Array {
  const copy = Buffer.from(file);
  copy.writeUInt32BE(SUM, 14 + copy.readUInt32BE(9));
  return copy;
}

function useVersions(versions: readonly DriveVersion[]): void {
  const copies = versions.map((version) => ({ folder: '', version }));
  for (const { version } of judgeVersions(copies, 1, 0)) {
    const { k = 1, m = 0, shard = 0, dataFolder = '' } = version.erasure ?? {};
    assert.ok(k >= 1 && k + m <= 16 && shard < k + m);
    assert.match(dataFolder, /^([0-9a-f-]{36}|legacy|)$/);
    const read = (): never => assert.fail('a description reads no data');
    orUnreadable(() =>
      describeVersion({ bucket: 'b', key: 'k' }, { ...version, hasChecksums: true, read }, []),
    );
  }
}

const target = (name: string, seeds: Uint8Array[], parse: (input: Buffer) => unknown) => ({
  name,
  seeds: seeds.map((seed) => new Uint8Array(seed)),
  run: (input: Uint8Array): void => void orUnreadable(() => parse(Buffer.from(input))),
});

const pools = encode({ pls: [{ id: 0, dec: { cmp: true } }] });
const FS_JSON = '{"version":"1.0.2","meta":{"etag":"a-1"},"parts":[{"number":1,"size":5}]}';

export const MINIO_TARGETS = [
  target(
    'minio-xl-meta',
    metas.flatMap((file) => [withConstantSum(file), olderXlMeta(file, 0), olderXlMeta(file, 1)]),
    (input) => useVersions(parseXlMeta(input, { ofMetadata: () => SUM })),
  ),
  target(
    'minio-xl-json',
    metas.slice(0, 1).map((one) => Buffer.from(xlJsonOf(one, { algorithm: 'sha256', hash: '00' }))),
    (input) => useVersions(parseXlJson(input)),
  ),
  target('minio-s2-block', [Buffer.from('1604616201021500050602000063', 'hex')], expandBlock),
  target(
    'minio-other-files',
    [
      fileAt('.minio.sys/format.json'),
      Buffer.from(FS_JSON),
      Buffer.concat([Buffer.of(1, 0, 1, 0), pools]),
    ],
    (input) =>
      [parseFormat, parseFsJson, parseBinFile].map((one) => orUnreadable(() => one(input))),
  ),
];
