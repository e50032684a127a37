/** Describes, downloads and lists keys. */
import { Readable } from 'node:stream';
import { isStoreError, StoreError } from '../../model/errors.js';
import type { KeyInfo, KeySummary } from '../../model/namespace.js';
import { CURRENT, type FoundKey, type OmClient } from '../../rpc/api/om-api.js';
import type { ClusterClient } from '../cluster-client.js';
import { dataKeyOf, readContent } from '../data/encryption.js';
import type { GetOptions, ListOptions, VersionOptions } from '../object-options.js';
import { compareNames, PAGE_SIZE } from '../pages.js';
import { parseBucket } from '../paths.js';

/** A key in a listing, or with `isPrefix` the common prefix of keys that a delimiter rolls up. */
export type ListEntry =
  | (KeySummary & { readonly isPrefix?: undefined })
  | { readonly key: string; readonly isPrefix: true };

/** A stream of a key's bytes, with the key's description. */
export type Download = Readable & { readonly info: KeyInfo };

type Source = Pick<ClusterClient, 'om' | 'data'>;

export async function describeKey(
  om: OmClient,
  bucket: string,
  key: string,
  options: VersionOptions,
): Promise<KeyInfo | undefined> {
  try {
    const { cipher: _, ...info } = await getKey(om, bucket, key, options, false);
    return info;
  } catch (error) {
    if (isStoreError(error, 'NoSuchKey', 'NoSuchVersion')) return undefined;
    throw error;
  }
}

export async function streamKey(
  cluster: Source,
  bucket: string,
  key: string,
  options: GetOptions,
): Promise<Download> {
  const { signal } = options;
  const destroyed = new AbortController();
  const { info, chunks } = await download(cluster, bucket, key, options, destroyed.signal);
  const stream = Readable.from(chunks, { objectMode: false, ...(signal && { signal }) });
  // A generator that waits for a datanode would otherwise delay the stream's end.
  const destroy = stream._destroy.bind(stream);
  stream._destroy = (error, done) => {
    destroyed.abort(error ?? undefined);
    destroy(error, done);
  };
  return Object.assign(stream, { info });
}

export async function download(
  cluster: Source,
  bucket: string,
  key: string,
  options: GetOptions,
  signal?: AbortSignal,
) {
  const { onProgress, start = 0 } = options;
  const found = await getKey(cluster.om, bucket, key, options, true);
  const { cipher: _, ...info } = found;
  if (info.isDirectory) throw new StoreError('NotAFile', `${key} is a directory: list it`);
  const end = Math.min(info.size, (options.end ?? info.size) + 1);
  if (start > end) {
    throw new StoreError('InvalidRange', `no range starts at ${start} and ends at ${end - 1}`);
  }
  const chunks = readContent(cluster.data, info, dataKeyOf(found), { start, end, signal });
  async function* counted(): AsyncGenerator<Uint8Array> {
    let bytes = 0;
    for await (const chunk of chunks) {
      bytes += chunk.length;
      onProgress?.({ bytes, totalBytes: end - start });
      yield chunk;
    }
  }
  const blocks = info.blocks.filter(({ inline }) => inline === undefined);
  return { info: { ...info, blocks }, chunks: counted() };
}

function getKey(
  om: OmClient,
  bucket: string,
  key: string,
  { versionId, signal }: VersionOptions,
  withBlocks: boolean,
): Promise<FoundKey> {
  const version = versionId === undefined ? {} : { versionId };
  const args = { ...parseBucket(bucket), key, withBlocks, ...version, ...CURRENT };
  return om.call('getKey', args, { signal });
}

export async function* listKeys(
  om: OmClient,
  bucket: string,
  options: ListOptions,
): AsyncGenerator<ListEntry> {
  const { prefix = '', delimiter = '', signal } = options;
  const args = { ...parseBucket(bucket), prefix, delimiter, limit: PAGE_SIZE };
  for (let after = options.after ?? ''; ; ) {
    const page = await om.call('listKeys', { ...args, after }, { signal });
    const prefixes = page.prefixes.map((key) => ({ key, isPrefix: true as const }));
    const entries: ListEntry[] = [...page.items, ...prefixes];
    if (prefixes.length > 0) entries.sort((a, b) => compareNames(a.key, b.key));
    yield* entries;
    if (!page.isTruncated) return;
    after = entries.at(-1)?.key ?? after;
  }
}
