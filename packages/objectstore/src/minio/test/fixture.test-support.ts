/**
 * Four drives that a real MinIO has filled with `content.test-support.ts`, and its replies.
 * `KONTIKI_WRITE_FIXTURE=1 npm run test:s3-clients -- import-minio` writes the file anew.
 */
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { decode, encode } from '@msgpack/msgpack';
import type { Replies } from './content.test-support.js';

const FILE = new URL('../../../src/minio/test/testdata/drives.msgpack.br', import.meta.url);
const SCRATCH = /\.minio\.sys\/(tmp|multipart|buckets\/(\.|.*\/\.(metacache|usage-cache)))/;

export interface Fixture {
  /** By path. A folder has no bytes. */
  readonly files: Readonly<Record<string, Uint8Array | null>>;
  readonly objects: Replies;
  readonly settings: Replies;
}

export function filesIn(folder: string): Fixture['files'] {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort();
  const contentOf = (path: string) => (statSync(path).isFile() ? readFileSync(path) : null);
  return Object.fromEntries(paths.map((path) => [path, contentOf(join(folder, path))]));
}

export function writeFixture({ files, ...replies }: Fixture): void {
  const kept = Object.fromEntries(Object.entries(files).filter(([path]) => !SCRATCH.test(path)));
  const params = { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 };
  writeFileSync(FILE, brotliCompressSync(encode({ ...replies, files: kept }), { params }));
}

let fixture: Fixture | undefined;

export function readFixture(): Fixture {
  fixture ??= decode(brotliDecompressSync(readFileSync(FILE))) as Fixture;
  return fixture;
}

/** Writes the drives into a new folder. With `only`, they have just the buckets that match it. */
export function unpackFixture(only = /./): { folder: string; drives: string[] } {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-minio-'));
  for (const [path, bytes] of Object.entries(readFixture().files)) {
    const [, top = '.minio.sys'] = path.split('/');
    if (top !== '.minio.sys' && !only.test(top)) continue;
    mkdirSync(join(folder, bytes === null ? path : dirname(path)), { recursive: true });
    if (bytes !== null) writeFileSync(join(folder, path), bytes);
  }
  return { folder, drives: [1, 2, 3, 4].map((number) => join(folder, `d${number}`)) };
}
