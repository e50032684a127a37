/**
 * MinIO's file system mode, which a single drive had until 2022. An object is a plain file, and its
 * metadata is in `.minio.sys/buckets/BUCKET/KEY/fs.json` unless the file was put there directly.
 */
import { createReadStream } from 'node:fs';
import { lstat } from 'node:fs/promises';
import { extname } from 'kontiki/internal';
import mime from 'mime';
import { MINIO_FOLDER } from '../../model/minio-volume.js';
import { NULL_VERSION } from '../../model/namespace.js';
import { asUnreadable, type Report, unreadable } from '../report.js';
import { eachInTime, inTime } from './deadline.js';
import { entriesOf, failureOf, foldersIn, oddityOf, readSmallFile, statsOf } from './files.js';
import {
  type Source,
  type SourceBucket,
  type SourceKey,
  type SourcePart,
  type SourceVersion,
  unknownVersion,
} from './source.js';
import { type Listing, walkTree } from './tree-walk.js';
import { fieldsOf, listOf, metadataOf, parseJson } from './values.js';
import { partOf } from './xl-meta.js';

const MAX_JSON_BYTES = 16 * 1024 * 1024;
const READ_BYTES = 1024 * 1024;
/** What MinIO shows for a file without metadata. */
const NO_ETAG = '00000000000000000000000000000000-1';
const EMPTY_MD5 = 'd41d8cd98f00b204e9800998ecf8427e';

export class FolderSource implements Source {
  readonly id: string;
  readonly description = 'a folder in the file system mode';
  readonly driveCount = 1;
  readonly missingDrives = 0;
  readonly #root: string;

  constructor(id: string, root: string) {
    this.id = id;
    this.#root = root;
  }

  async buckets(): Promise<SourceBucket[]> {
    const describe = async (name: string) => {
      return { name, createdMs: (await statsOf(`${this.#root}/${name}`))?.mtimeMs ?? 0 };
    };
    return await Promise.all((await foldersIn([this.#root])).map(describe));
  }

  keys(folder: string, report: Report): AsyncIterable<SourceKey | undefined> {
    return walkTree(this.#list(folder, folder, report));
  }

  async versions(path: string): Promise<readonly SourceVersion[]> {
    const version = await this.#describe(path).catch(asUnreadable);
    if (version instanceof Error) return [unknownVersion(version.message)];
    return version === undefined ? [] : [version];
  }

  async *#list(top: string, path: string, report: Report): Listing<SourceKey> {
    const keyAt = (subject: string) => async () => {
      const versions = await this.versions(subject);
      const key = subject.slice(top.length + 1);
      return versions.length === 0 ? {} : { item: { key, versions, heldBytes: 0 } };
    };
    const folder = `${this.#root}/${path}`;
    let isEmpty = true;
    for await (const entry of entriesOf(folder)) {
      isEmpty = false;
      const subject = `${path}/${entry.name}`;
      const oddity = await oddityOf(entry, [folder]);
      if (oddity !== undefined) report({ kind: 'left-out', subject, text: oddity });
      else if (!entry.isDirectory()) yield keyAt(subject);
      else yield async () => ({ children: this.#list(top, subject, report) });
    }
    // An empty folder is how this mode stores a key that ends with a slash.
    if (isEmpty && path !== top) yield keyAt(`${path}/`);
  }

  async #describe(path: string): Promise<SourceVersion | undefined> {
    const file = `${this.#root}/${path}`;
    if ((await statsOf(file)) === undefined) return undefined;
    const stats = await inTime(file, () => lstat(file, { bigint: true }));
    const isFolder = path.endsWith('/');
    if (!isFolder && stats.isDirectory()) return undefined;
    if (!isFolder && !stats.isFile()) throw unreadable('it is no regular file');
    const size = isFolder ? 0 : Number(stats.size);
    const stored = isFolder ? undefined : await this.#readJson(path);
    const metadata = stored?.metadata ?? new Map<string, string>();
    if (!metadata.get('etag')) {
      metadata.set('etag', isFolder ? EMPTY_MD5 : metadata.get('md5sum') || NO_ETAG);
    }
    if (!metadata.has('content-type')) {
      metadata.set('content-type', mime.getType(extname(path)) ?? 'application/octet-stream');
    }
    const parts = stored?.parts.length ? stored.parts : [{ number: 1, size }];
    return {
      versionId: NULL_VERSION,
      modifiedNs: stats.mtimeNs < 0n ? 0n : stats.mtimeNs,
      isMarker: false,
      size,
      metadata,
      parts,
      hasChecksums: false,
      // The file is the object, and with no uploaded part an ETag that ends so is no digest.
      isProvedByDrives: async () => !stored?.parts.length && /-1$/.test(metadata.get('etag') ?? ''),
      read(part) {
        const start = parts.slice(0, parts.indexOf(part)).reduce((sum, one) => sum + one.size, 0);
        return eachInTime(file, readRange(file, start, part.size));
      },
    };
  }

  async #readJson(path: string): Promise<ReturnType<typeof parseFsJson> | undefined> {
    const file = `${this.#root}/${MINIO_FOLDER}/buckets/${path}/fs.json`;
    const parsed = await readSmallFile(file, MAX_JSON_BYTES)
      // MinIO creates the file empty, to lock it.
      .then((bytes) => (bytes?.length ? parseFsJson(bytes) : undefined))
      .catch(asUnreadable);
    if (parsed instanceof Error) throw unreadable(`${file}: ${parsed.message}`);
    return parsed;
  }
}

export function parseFsJson(bytes: Buffer): { metadata: Map<string, string>; parts: SourcePart[] } {
  const { version, meta, parts } = fieldsOf(parseJson(bytes), 'the content');
  if (typeof version !== 'string' || !/^1\.0\.[012]$/.test(version)) {
    throw unreadable('it has a version that this release does not know');
  }
  return {
    metadata: metadataOf(meta),
    parts: listOf(parts, 'parts').map((part) => {
      const { number, size, actualSize } = fieldsOf(part, 'a part');
      return partOf(number, size, actualSize);
    }),
  };
}

async function* readRange(
  path: string,
  start: number,
  size: number,
): AsyncGenerator<Uint8Array, undefined> {
  if (size === 0) return;
  const range = { start, end: start + size - 1, highWaterMark: Math.min(size, READ_BYTES) };
  let left = size;
  try {
    for await (const chunk of createReadStream(path, range) as AsyncIterable<Buffer>) {
      left -= chunk.length;
      yield chunk;
    }
  } catch (error) {
    throw failureOf(path, error);
  }
  if (left > 0) throw unreadable('the file has become shorter');
}
