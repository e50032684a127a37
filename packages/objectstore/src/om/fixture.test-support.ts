import assert from 'node:assert/strict';
import { isStoreError, type Reason, type StoreError } from '../model/errors.js';
import { type BucketLayout, type BucketSettings, S3_VOLUME } from '../model/namespace.js';
import type { OmCommands, WrittenData } from '../rpc/api/om-api.js';
import type { ArgsOf } from '../rpc/control/service.js';
import { type LocalOm, localOm } from './local-om.test-support.js';
import type { OmSettings } from './settings.js';

export const START_MS = Date.UTC(2030, 0, 1, 12);

/** An OM whose clock moves only in `advance`. */
export function stillOm(settings: Partial<OmSettings> = {}): Promise<LocalOm> {
  return localOm({ settings: { minPartBytes: 0, ...settings }, now: () => START_MS });
}

/** Allocates blocks of these lengths in a new open key. */
export async function written(om: Pick<LocalOm, 'call'>, ...lengths: number[]) {
  const { openId, blocks } = await om.call('openKey', { blockCount: lengths.length });
  return {
    openId,
    size: lengths.reduce((sum, length) => sum + length, 0),
    blocks: blocks.map(({ containerId, localId }, at) => ({
      containerId,
      localId,
      length: lengths[at] ?? 0,
      commitSequenceId: 7,
    })),
  } satisfies WrittenData;
}

export type TestBucket = Awaited<ReturnType<typeof newBucket>>;
let lastBucket = 0;

/** A new bucket, with shorthands for its keys. */
export async function newBucket(
  om: Pick<LocalOm, 'call'>,
  layout: BucketLayout = 'flat',
  settings: BucketSettings = {},
) {
  const ref = { volume: S3_VOLUME, bucket: `bucket-${++lastBucket}` };
  await om.call('createBucket', { ...ref, owner: 'ann', layout, settings });
  return {
    ref,
    /** One block of 10 bytes, unless `more` has `data`. */
    async put(key: string, more: Partial<ArgsOf<OmCommands, 'commitKey'>> = {}) {
      const data = more.data ?? (await written(om, 10));
      return await om.call('commitKey', { ...ref, key, owner: 'ann', data, ...more });
    },
    get: (key: string, versionId?: string) =>
      om.call('getKey', { ...ref, key, withBlocks: true, ...(versionId && { versionId }) }),
    async delete(
      key: string,
      more: { versionId?: string; ifMatch?: string[]; recursive?: true } = {},
    ) {
      const [result] = (await om.call('deleteKeys', { ...ref, keys: [{ key, ...more }] })).results;
      assert.ok(result);
      return result;
    },
    async keys() {
      return (await om.call('listKeys', { ...ref, limit: 1024 })).items.map(({ key }) => key);
    },
    versions: async () => (await om.call('listVersions', { ...ref, limit: 1024 })).items,
    async usage() {
      const { keyCount, usedBytes } = await om.call('getBucket', ref);
      return [keyCount, usedBytes];
    },
  };
}

export async function refused(call: Promise<unknown>, reason: Reason): Promise<StoreError> {
  const error = await call.then(
    () => assert.fail(`expected ${reason}, but the call succeeded`),
    (thrown: unknown) => thrown,
  );
  if (!isStoreError(error, reason)) throw error;
  return error;
}

/** All blocks that the OM accounts for, read in pages. */
export async function allBlocks(om: Pick<LocalOm, 'call'>, limit = 10_000) {
  let page = await om.call('listBlocks', { limit });
  const blocks = [...page.items];
  for (let after = blocks.at(-1); page.isTruncated && after; after = blocks.at(-1)) {
    page = await om.call('listBlocks', { limit, after });
    blocks.push(...page.items);
  }
  return blocks;
}

export const localIds = (blocks: readonly { localId: number }[]): number[] =>
  blocks.map(({ localId }) => localId).sort((a, b) => a - b);
