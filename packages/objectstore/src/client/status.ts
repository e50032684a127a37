import { messageOf } from '../model/errors.js';
import type { GroupMembers } from '../rpc/group-api.js';
import type { OmStatistics } from '../rpc/om-api.js';
import type { StorageStatus } from '../rpc/scm-api.js';
import type { ClusterClient } from './cluster-client.js';

export interface Finding {
  readonly severity: 'error' | 'warning';
  readonly what: string;
  readonly next: string;
}

/** A part is absent if its service did not answer; `findings` then says why. */
export interface ClusterStatus {
  readonly schema: 'kontiki.objectstore.status/1';
  readonly clusterId: string;
  readonly om?: GroupMembers & OmStatistics;
  readonly scm?: GroupMembers;
  readonly storage?: StorageStatus;
  /** All of them, errors first. Empty if all is well. */
  readonly findings: readonly Finding[];
}

const STATUS_TIMEOUT_MS = 6000;

export async function readStatus(
  { om, scm, clusterId }: Pick<ClusterClient, 'om' | 'scm' | 'clusterId'>,
  signal: AbortSignal | undefined,
): Promise<ClusterStatus> {
  const options = { timeoutMs: STATUS_TIMEOUT_MS, signal };
  const [names, storage] = await Promise.allSettled([
    Promise.all([om.call('getMembers', {}, options), om.call('getStatistics', {}, options)]),
    Promise.all([scm.call('getMembers', {}, options), scm.call('getStatus', {}, options)]),
  ]);
  signal?.throwIfAborted();
  const findings = [
    ...(names.status === 'rejected' ? [silent('OM', names.reason)] : groupFindings(names.value[0])),
    ...(storage.status === 'rejected'
      ? [silent('SCM', storage.reason)]
      : storage.value[1].findings),
  ];
  return {
    schema: 'kontiki.objectstore.status/1',
    clusterId,
    ...(names.status === 'fulfilled' && { om: { ...names.value[0], ...names.value[1] } }),
    ...(storage.status === 'fulfilled' && { scm: storage.value[0], storage: storage.value[1] }),
    findings: findings.sort((a, b) => a.severity.localeCompare(b.severity)),
  };
}

function silent(service: string, error: unknown): Finding {
  return {
    severity: 'error',
    what: messageOf(error).replace(/\. Run .*$/, ''),
    next: `start the nodes that are down: the ${service} needs a majority of its members`,
  };
}

function groupFindings({ members }: GroupMembers): Finding[] {
  if (members.length !== 2) return [];
  const what = 'the OM has two members, and stops when either is down';
  return [{ severity: 'warning', what, next: 'add a third node with --join' }];
}
