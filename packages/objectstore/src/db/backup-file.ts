/**
 * A backup of databases. After the line `MAGIC` come frames: a length (u32), a CRC-32C (u32) over
 * the frame's number and its body, and the body, which is deflated JSON. The first frame is the
 * header. Pages of stored rows follow, database by database. The last frame marks the end, so that
 * a truncated file never passes for a smaller store.
 */

import { deflateRawSync, inflateRawSync } from 'node:zlib';
import type { VirtualFile, VirtualFileSystem } from 'kontiki';
import * as v from 'valibot';
import { crc32c } from '../model/crc.js';
import { messageOf, StoreError, withNextStep } from '../model/errors.js';
import { CLUSTER_SCHEMA, type ClusterDescription, NODE_SCHEMA } from '../rpc/api/node-api.js';
import type { CopyPage } from './copy.js';
import { verifyRecord } from './records.js';

export type DatabaseName = 'om' | 'scm' | 'datanode';

export interface BackupHeader {
  readonly createdMs: number;
  readonly cluster: ClusterDescription;
  readonly databases: readonly DatabaseName[];
  /**
   * Of a backup of the OM: how many store keys it had at least. Each rotation of the master key
   * adds one. Release 0.2.0 does not write it.
   */
  readonly keyGeneration?: number | undefined;
  /** Of the backup of a block index: its node. */
  readonly node?: ClusterDescription['founders'][number];
  /**
   * Of a checkpoint: the metadata folder that its files were copied from. Release 0.4.0 does not
   * write it, and may have linked the files instead.
   */
  readonly copiedFrom?: string | undefined;
  /** A log index that a checkpoint of the OM has applied. Release 0.4.0 does not write it. */
  readonly appliedIndex?: number | undefined;
}

export interface BackupPage {
  readonly database: DatabaseName;
  readonly rows: CopyPage;
}

const FORMAT_VERSION = 1;
const MAGIC = Buffer.from('kontiki-objectstore backup\n');
export const FIRST_FRAME_AT = MAGIC.length;
export const FRAME_HEADER_BYTES = 8;
/** Twice the largest message of the control protocol, which carries the pages. */
const MAX_FRAME_BYTES = 64 * 1024 * 1024;

const database = v.picklist(['om', 'scm', 'datanode']);
const HEADER = v.object({
  createdMs: v.number(),
  cluster: CLUSTER_SCHEMA,
  databases: v.array(database),
  keyGeneration: v.optional(v.number()),
  node: v.optional(NODE_SCHEMA),
  copiedFrom: v.optional(v.string()),
  appliedIndex: v.optional(v.number()),
});
const PAGE = v.object({ database, rows: v.array(v.tuple([v.string(), v.string()])) });
const END = v.object({ isEnd: v.literal(true) });

const checksumOf = (number: number, body: Buffer): number => crc32c(body, crc32c(`${number}`));

const contentOf = (body: Buffer): unknown =>
  JSON.parse(inflateRawSync(body, { maxOutputLength: MAX_FRAME_BYTES }).toString());

/** The content of a whole frame. Undefined if it fails its checksum. */
export function decodeFrame(number: number, frame: Buffer): unknown {
  const body = frame.subarray(FRAME_HEADER_BYTES);
  return checksumOf(number, body) === frame.readUInt32BE(4) ? contentOf(body) : undefined;
}

/** Undefined if it is invalid. Throws for another version. */
export function parseHeader(path: string, content: unknown): BackupHeader | undefined {
  const version = (content as { formatVersion?: unknown } | null)?.formatVersion;
  if (typeof version === 'number' && version !== FORMAT_VERSION) {
    const what = `${path} has format version ${version}`;
    const next = `This release reads ${FORMAT_VERSION}: use the one that wrote it`;
    throw new StoreError('UnsupportedFormat', `${what}. ${next}`);
  }
  if (!v.is(HEADER, content)) return undefined;
  return v.parse(HEADER, content) as BackupHeader;
}

/** The bytes of a backup. Each row is verified on its way. */
export async function* encodeBackup(
  header: BackupHeader,
  pages: AsyncIterable<BackupPage>,
): AsyncGenerator<Uint8Array, void> {
  let number = 0;
  const frameOf = (content: object): Buffer => {
    const body = deflateRawSync(JSON.stringify(content), { level: 1 });
    const start = Buffer.alloc(FRAME_HEADER_BYTES);
    start.writeUInt32BE(body.length, 0);
    start.writeUInt32BE(checksumOf(number++, body), 4);
    return Buffer.concat([start, body]);
  };
  yield Buffer.concat([MAGIC, frameOf({ formatVersion: FORMAT_VERSION, ...header })]);
  for await (const page of pages) {
    for (const [key, record] of page.rows) verifyRecord(key, record, `of the ${page.database}`);
    yield frameOf(page);
  }
  yield frameOf({ isEnd: true });
}

/** Reads a backup from its start. Whatever is wrong with the file is a `StoreError`. */
export class BackupReader implements AsyncDisposable {
  readonly #path: string;
  readonly #file: VirtualFile;
  #position = 0;
  #number = 0;

  private constructor(path: string, file: VirtualFile) {
    this.#path = path;
    this.#file = file;
  }

  static async open(fs: VirtualFileSystem, path: string): Promise<BackupReader> {
    try {
      if ((await fs.stat(path)).isDirectory) throw new Error('it is a directory');
      return new BackupReader(path, await fs.open(path, 'r'));
    } catch (cause) {
      const what = `cannot read the backup ${path}: ${messageOf(cause)}`;
      throw new StoreError('InvalidArgument', `${what}. Name a backup's file or folder`, { cause });
    }
  }

  /** The bytes read so far. */
  get position(): number {
    return this.#position;
  }

  /** Call it first. */
  async header(): Promise<BackupHeader> {
    const start = await this.#read(MAGIC.length);
    if (!start.equals(MAGIC)) {
      const next =
        'If it lies in the folder of a backup, name that folder. ' +
        'If it was compressed, or copied as text, restore its original bytes';
      const what = `${this.#path} is not a backup of the object store`;
      throw new StoreError('UnsupportedFormat', `${what}. ${next}`);
    }
    const content = await this.#frame();
    const header = parseHeader(this.#path, content);
    if (header === undefined) throw this.#corrupt('its header is invalid');
    return header;
  }

  async *pages(): AsyncGenerator<BackupPage, void> {
    for (let content = await this.#frame(); !v.is(END, content); content = await this.#frame()) {
      if (!v.is(PAGE, content)) throw this.#corrupt('a page is invalid');
      yield content;
    }
    if ((await this.#read(1)).length > 0) throw this.#corrupt('other bytes follow its end');
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#file.close();
  }

  async #frame(): Promise<unknown> {
    const start = await this.#read(FRAME_HEADER_BYTES);
    if (start.length < FRAME_HEADER_BYTES) throw this.#corrupt('it is truncated');
    const length = start.readUInt32BE(0);
    if (length > MAX_FRAME_BYTES) throw this.#corrupt('a frame is too long');
    const body = await this.#read(length);
    if (body.length < length) throw this.#corrupt('it is truncated');
    if (checksumOf(this.#number++, body) !== start.readUInt32BE(4)) {
      throw this.#corrupt('a frame fails its checksum');
    }
    try {
      return contentOf(body);
    } catch (error) {
      throw this.#corrupt(messageOf(error));
    }
  }

  async #read(length: number): Promise<Buffer> {
    const buffer = Buffer.allocUnsafe(length);
    const count = length === 0 ? 0 : await this.#file.read(buffer, this.#position);
    this.#position += count;
    return buffer.subarray(0, count);
  }

  #corrupt(why: string): StoreError {
    const what = `the backup ${this.#path} is corrupt near byte ${this.#position}: ${why}`;
    return withNextStep('Corrupt', what, 'Use another copy, or an earlier backup');
  }
}

/** Reads a whole backup, and returns its header. */
export async function verifyBackup(
  fs: VirtualFileSystem,
  path: string,
  afterPage?: (bytes: number) => unknown,
): Promise<BackupHeader> {
  await using reader = await BackupReader.open(fs, path);
  const header = await reader.header();
  const missing = new Set(header.databases);
  let position = 0;
  for await (const page of reader.pages()) {
    missing.delete(page.database);
    await afterPage?.(reader.position - position);
    position = reader.position;
  }
  if (missing.size === 0) return header;
  throw withNextStep('Corrupt', `the backup ${path} lacks the ${[...missing]}`, 'Use another one');
}

/** The pages of one database, as `receiveCopy` takes them. It reads the file to its end. */
export function pagesOf(reader: BackupReader, name: DatabaseName): () => Promise<CopyPage> {
  const pages = reader.pages();
  return async () => {
    for (let next = await pages.next(); next.done !== true; next = await pages.next()) {
      if (next.value.database === name && next.value.rows.length > 0) return next.value.rows;
    }
    return [];
  };
}
