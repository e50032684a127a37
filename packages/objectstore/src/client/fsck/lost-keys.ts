/** Finds the keys that lost blocks belong to. */
import type { BlockId } from '../../model/blocks.js';
import { isStoreError } from '../../model/errors.js';
import type { BucketInfo, VolumeInfo } from '../../model/namespace.js';
import type { OmClient } from '../../rpc/api/om-api.js';
import { itemsOf, PAGE_SIZE } from '../pages.js';

/** A version of a key, or a part of an unfinished upload, that cannot be read whole. */
export interface LostKey {
  /** It is `s3v` for the buckets that S3 serves. */
  readonly volume: string;
  /** The bucket's name within `volume`. */
  readonly bucket: string;
  /** The key's full name within the bucket. */
  readonly key: string;
  /** `null` in a bucket without versioning. */
  readonly versionId: string;
  /** Present if only this part of a multipart upload is lost. The key itself is not meant then. */
  readonly part?: { readonly uploadId: string; readonly partNumber: number };
  /**
   * Present if the key may still be intact, because drives have only refused to read one of its
   * blocks. The text names the errors, such as EACCES or EIO.
   */
  readonly readError?: string;
}

/** What is known of a block that cannot be read. */
export type Loss = Pick<LostKey, 'readError'>;

/** By the id of the container, and then by the local id. */
export type LostBlocks = ReadonlyMap<number, ReadonlyMap<number, Loss>>;

export const lossOf = (lost: LostBlocks, { containerId, localId }: BlockId): Loss | undefined =>
  lost.get(containerId)?.get(localId);

/** The key with the first read error among its lost blocks. */
export function withReadError(key: LostKey, blocks: readonly BlockId[], lost: LostBlocks): LostKey {
  const { readError: _, ...name } = key;
  const [readError] = blocks.flatMap((block) => lossOf(lost, block)?.readError ?? []);
  return readError === undefined ? name : { ...name, readError };
}

/** With more containers than this, the OM sends the blocks of every key. */
const MAX_FILTERED_CONTAINERS = 10_000;

/**
 * Reads the metadata of every key in the store, and yields each lost one with the blocks that it
 * lacks.
 */
export async function* lostKeys(
  om: OmClient,
  lost: LostBlocks,
  signal: AbortSignal | undefined,
): AsyncGenerator<readonly [LostKey, readonly BlockId[]]> {
  const filter = lost.size <= MAX_FILTERED_CONTAINERS && { containerIds: [...lost.keys()] };
  for await (const ref of allBuckets(om, signal)) {
    try {
      for (let position = {}; ; ) {
        const args = { ...ref, ...filter, ...position, limit: PAGE_SIZE };
        const { items, next } = await om.call('listKeyBlocks', args, { signal });
        for (const { blocks, ...name } of items) {
          const lacking = blocks.filter((block) => lossOf(lost, block));
          if (lacking.length > 0)
            yield [withReadError({ ...ref, ...name }, lacking, lost), lacking];
        }
        if (next === undefined) break;
        position = { after: next };
      }
    } catch (error) {
      // The bucket or its volume was deleted during the search, and has no keys left to name.
      if (!isStoreError(error, 'NoSuchBucket', 'NoSuchVolume')) throw error;
    }
  }
}

async function* allBuckets(
  om: OmClient,
  signal: AbortSignal | undefined,
): AsyncGenerator<{ volume: string; bucket: string }> {
  const pageAfter = (last: { name: string } | undefined) => ({
    limit: PAGE_SIZE,
    ...(last && { after: last.name }),
  });
  const volumes = itemsOf<VolumeInfo>((last) =>
    om.call('listVolumes', pageAfter(last), { signal }),
  );
  for await (const { name: volume } of volumes) {
    const buckets = itemsOf<BucketInfo>((last) =>
      om.call('listBuckets', { volume, ...pageAfter(last) }, { signal }),
    );
    for await (const { name, link } of buckets) if (!link) yield { volume, bucket: name };
  }
}
