/** Keeps a repair from the files that may have the last bytes of a key (spec: O-29). */
import { loopSize } from '../../common/loop-size.js';
import type { NodeRef } from '../../model/blocks.js';
import { StoreError } from '../../model/errors.js';
import { findKeptFolders } from '../../rpc/api/node-api.js';
import type { ClusterClient } from '../cluster-client.js';
import type { LostBlocks } from './lost-keys.js';

/** A path that its node does not account for. */
export type NodePath = readonly [node: NodeRef, path: string];

/** A node may have to read or remove whole containers. */
export const NODE_TIMEOUT_MS = 600_000;
const IDS_PER_CALL = loopSize(20_000, 5);
const NAMED_FOLDERS = 20;

export const mayHaveBlocks = ([, path]: NodePath): boolean =>
  /\/(set-aside|containers\/[^/]+)$/.test(path);

/** Throws if one of the paths has bytes of a lost block, which only an operator may give up. */
export async function checkNoneKept(
  { connections, clusterId }: Pick<ClusterClient, 'connections' | 'clusterId'>,
  paths: readonly NodePath[],
  lost: LostBlocks,
  signal: AbortSignal | undefined,
): Promise<void> {
  const all = [...lost.values()].flatMap((losses) => [...losses.keys()]);
  const call = { clusterId, timeoutMs: NODE_TIMEOUT_MS, signal };
  const folders: { address: string; path: string }[] = [];
  for (const address of new Set(paths.filter(mayHaveBlocks).map(([node]) => node.address))) {
    for (let at = 0; at < all.length; at += IDS_PER_CALL) {
      const localIds = all.slice(at, at + IDS_PER_CALL);
      const found = await findKeptFolders(connections, { address, localIds }, call);
      for (const path of found) {
        const isKnown = folders.some((one) => one.address === address && one.path === path);
        if (!isKnown) folders.push({ address, path });
      }
    }
  }
  if (folders.length === 0) return;
  const more = folders.length > NAMED_FOLDERS ? ` and ${folders.length - NAMED_FOLDERS} more` : '';
  const named = folders.slice(0, NAMED_FOLDERS);
  const what =
    'a repair would delete bytes of lost keys, which the store cannot use by itself, in ' +
    `${named.map(({ path, address }) => `${path} on ${address}`).join(', ')}${more}`;
  const next =
    'If one is a copy of the folder of container N, move it to set-aside/N on its disk. ' +
    'If they were put there while their node ran, restart it. If you still have a disk that you ' +
    'have written off, start its node with it as a further --disk. Otherwise move those folders ' +
    'elsewhere, and repeat the repair';
  const details = { orphans: JSON.stringify(named) };
  throw new StoreError('PreconditionFailed', `${what}. ${next}. Nothing was deleted`, { details });
}
