/** The master keys of a node, and whether they fit its store. */

import type { VirtualFileSystem } from 'kontiki';
import { isStoreError, StoreError } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import { type MasterKey, parseMasterKeys } from '../../model/master-keys.js';
import type { LockedOut, OmKeys } from '../../rpc/api/protection-api.js';
import type { ResultOf } from '../../rpc/control/service.js';
import type { ServiceRole } from '../../rpc/role.js';
import { type SetUpContext, untilAvailable } from '../startup/set-up.js';
import type { NodeOptions } from './options.js';

/** `startObjectStore` writes it. A node that is given no master key uses it. */
export const GENERATED_KEY_FILE = 'master.key';

export async function masterKeysOf(
  fs: VirtualFileSystem,
  directory: string,
  options: NodeOptions,
): Promise<{ masterKeys: MasterKey[]; isMasterKeyOnDemand: boolean }> {
  const path = `${directory}/${GENERATED_KEY_FILE}`;
  const isGenerated = options.masterKeys === undefined && (await fs.exists(path));
  const texts = isGenerated
    ? [Buffer.from(await fs.readFile(path)).toString()]
    : options.masterKeys;
  return { masterKeys: parseMasterKeys(texts ?? []), isMasterKeyOnDemand: isGenerated };
}

function describe(om: ServiceRole): Promise<ResultOf<OmKeys, 'describeMasterKeys'>> {
  const call = { service: 'om', method: 'describeMasterKeys', requestId: '-', args: {} } as const;
  return om.handle(call) as ReturnType<typeof describe>;
}

/** A member without the store's master key could check no signature. */
export async function checkMasterKey(context: SetUpContext, om: ServiceRole): Promise<void> {
  const { masterKeyId } = await untilAvailable(context, (call) =>
    context.client.om.call('getKeyring', {}, call).catch((failure) => {
      // Release 0.1.0 has no master key.
      if (!isStoreError(failure, 'NotSupported')) throw failure;
      return { masterKeyId: undefined };
    }),
  );
  if (masterKeyId === undefined) return;
  const { ids } = await describe(om);
  if (ids.includes(masterKeyId)) return;
  throw new StoreError(
    'InvalidConfiguration',
    `the store is encrypted under the master key ${masterKeyId}, and this node has ` +
      `${ids.join(', ') || 'none'}. Give it that key with --master-key-file, or in the ` +
      'variable that had it. ' +
      'If the key is lost, --master-key-lost starts it without what the key protects',
  );
}

export async function masterKeyFindings(
  address: string,
  om: ServiceRole | undefined,
): Promise<Finding[]> {
  // A member that cannot answer is reported as such.
  const [reply] = om === undefined ? [] : await Promise.allSettled([describe(om)]);
  if (reply?.status !== 'fulfilled') return [];
  const { ids, masterKeyId, isOnDemand, neededIds = [], lockedOut } = reply.value;
  if (masterKeyId === ids[0] && neededIds.length === 0) {
    return lockedOut === undefined ? [] : [lockedOutFinding(address, lockedOut)];
  }
  if (masterKeyId === undefined && isOnDemand) return [];
  if (masterKeyId === undefined || ids.includes(masterKeyId)) {
    const next =
      'Start every member of the OM with the same first key, and keep the former one until then';
    const what = `The store does not use the master key ${ids[0]} of ${address} yet`;
    return [
      finding('MasterKeyUnused', { node: address, masterKeyIds: ids.slice(0, 1) }, what, next),
    ];
  }
  const next =
    'Restart it with that key. If the key is lost, give every member of the OM a new one';
  const what = `${address} lacks the store's master key ${masterKeyId}`;
  return [finding('MasterKeyMissing', { node: address, masterKeyIds: [masterKeyId] }, what, next)];
}

function lockedOutFinding(address: string, { masterKeyIds, count, examples }: LockedOut): Finding {
  const key = `${address} lacks the former master key ${masterKeyIds.join(', ')}`;
  const fields = { node: address, masterKeyIds };
  if (count === undefined) {
    const wait = 'Wait while it looks for what still needs that key';
    return finding('FormerMasterKeyMissing', fields, key, wait);
  }
  const next =
    'Add it below the present key of every member of the OM, and restart them. ' +
    'If it is lost, replace or delete them';
  return finding(
    'FormerMasterKeyNeeded',
    { ...fields, objects: count },
    `${key}, so it cannot read ${count} objects or secrets, such as ${examples.join(', ')}`,
    next,
  );
}
