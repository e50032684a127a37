/** In a bucket of directories, Ozone drops leading and repeated slashes from every path. */

import type { OMRequest } from '../../proto/gen/om_pb.js';
import type { KeyArgs } from '../../proto/gen/om_types_pb.js';
import type { OmClient } from '../../rpc/api/om-api.js';
import { CURRENT } from '../../rpc/api/om-api.js';

const SURPLUS_SLASHES = /^\/+|(?<=\/)\/+/g;

const normalized = (path: string): string => path.replace(SURPLUS_SLASHES, '');

/** The `keyArgs` of whichever command the request carries. */
export function keyArgsIn(request: OMRequest): KeyArgs | undefined {
  for (const part of Object.values(request)) {
    if (typeof part === 'object' && 'keyArgs' in part) return part.keyArgs;
  }
  return undefined;
}

/** Changes the request in place. The bucket is looked up only if a path has such slashes. */
export async function normalizePaths(request: OMRequest, om: OmClient): Promise<void> {
  const { renameKeyRequest: rename, listStatusRequest: list } = request;
  const args = keyArgsIn(request);
  const batch = request.deleteKeysRequest?.deleteKeys;
  const paths = [args?.keyName, rename?.toKeyName, list?.startKey, ...(batch?.keys ?? [])];
  const names = args ?? batch;
  if (names === undefined || paths.every((path = '') => normalized(path) === path)) return;
  const { bucket } = await om.call('lookup', {
    ...CURRENT,
    volume: names.volumeName,
    bucket: names.bucketName,
  });
  if (bucket?.layout !== 'directories') return;
  if (args !== undefined) args.keyName = normalized(args.keyName);
  if (rename !== undefined) rename.toKeyName = normalized(rename.toKeyName);
  if (list !== undefined) list.startKey = normalized(list.startKey);
  if (batch !== undefined) batch.keys = batch.keys.map(normalized);
}
