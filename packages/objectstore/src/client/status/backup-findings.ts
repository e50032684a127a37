/** Whether the backups on the disks have failed, or need a former master key (O-97b, O-97c). */
import { isStoreError } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import { INSPECT_TIMEOUT_MS, inspectNode } from '../../rpc/api/node-api.js';
import type { OmClient } from '../../rpc/api/om-api.js';
import type { CallOptions } from '../../rpc/control/service.js';
import type { NodeReply } from './member-findings.js';
import type { StatusSource } from './status.js';

/** Whether any healthy datanode reports `BackupFailed`. A node that does not reply is left out. */
export async function hasFailedBackup(
  { scm, connections, clusterId }: StatusSource,
  signal: AbortSignal,
): Promise<boolean> {
  const { nodes } = await scm.call('getStatus', {}, { signal });
  const call = { clusterId, timeoutMs: INSPECT_TIMEOUT_MS, signal };
  const hasFailedAt = async (address: string): Promise<boolean> => {
    try {
      const { findings } = await inspectNode(connections, address, call);
      return findings.some(({ code }) => code === 'BackupFailed');
    } catch (error) {
      if (isStoreError(error)) return false;
      throw error;
    }
  };
  const healthy = nodes.filter(({ health }) => health === 'healthy');
  return (await Promise.all(healthy.map(({ address }) => hasFailedAt(address)))).includes(true);
}

/** See `BackupHeader.keyGeneration`. Undefined if the leader's release does not tell. */
export async function keyGenerationOf(
  om: Pick<OmClient, 'call'>,
  options: CallOptions,
): Promise<number | undefined> {
  try {
    const { masterKeyId, generation } = await om.call('getKeyring', {}, options);
    return masterKeyId === undefined ? 0 : generation;
  } catch (error) {
    if (isStoreError(error, 'NotSupported')) return undefined;
    throw error;
  }
}

/** A backup from before the first master key needs none. */
export const isBeforeRotation = (ofBackup: number, ofStore = 0): boolean =>
  ofBackup > 0 && ofBackup < ofStore;

/** A node that is no longer asked for backups keeps an old one, so one current backup suffices. */
export function backupKeyFindings(
  keyGeneration: number | undefined,
  replies: readonly NodeReply[],
): Finding[] {
  const generations = replies.flatMap(({ backupKeyGeneration }) => backupKeyGeneration ?? []);
  if (!isBeforeRotation(Math.max(0, ...generations), keyGeneration)) return [];
  const what = 'The backups on the disks are from before the last rotation of the master key';
  const next =
    'Keep the former key, without which they are useless. Wait a minute for a new backup, or run ' +
    '`kontiki-objectstore backup`';
  return [finding('BackupNeedsFormerKey', {}, what, next)];
}
