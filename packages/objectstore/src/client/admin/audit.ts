/** Searches the recent audit records of all nodes. Each node has those of its own requests. */
import type { AuditRecord } from '../../model/audit.js';
import { type AuditQuery, DEFAULT_AUDIT_LIMIT, newestFirst } from '../../model/audit-query.js';
import { isStoreError, messageOf } from '../../model/errors.js';
import type { NodeAudit } from '../../rpc/api/audit-api.js';
import { describeNode } from '../../rpc/api/node-api.js';
import type { Cluster } from '../cluster-client.js';

/** The options of `searchAudit`. */
export interface AuditSearchOptions extends AuditQuery {
  /** The addresses of further nodes to ask. The cluster knows none that has only the role `s3`. */
  readonly nodes?: readonly string[] | undefined;
  /** Aborts the search. */
  readonly signal?: AbortSignal | undefined;
}

/** The recent audit records that fit a query. */
export interface AuditReport {
  /** Whether the audit log is on at any node that has replied. */
  readonly isOn: boolean;
  /** Newest first. Of a batch, only the first ten objects that fit are kept. */
  readonly records: readonly AuditRecord[];
  /**
   * Unless the limit was reached, all nodes have searched their records from this time on, in
   * milliseconds since the epoch. Absent if the log is off.
   */
  readonly sinceMs?: number | undefined;
  /** A sentence for each node whose records are missing, or may be. */
  readonly gaps: readonly string[];
}

const LIST_TIMEOUT_MS = 5000;
const SEARCH_TIMEOUT_MS = 15_000;

export async function searchAudit(
  { om, scm, connections, clusterId }: Cluster,
  { nodes = [], signal, ...query }: AuditSearchOptions,
): Promise<AuditReport> {
  const gaps: string[] = [];
  const datanodes = await scm.call('getStatus', {}, { signal, timeoutMs: LIST_TIMEOUT_MS }).then(
    (status) => status.nodes.map(({ address }) => address),
    (error) => {
      gaps.push(`The datanodes are unknown, so some may not have been asked: ${messageOf(error)}`);
      return [];
    },
  );
  const asked = new Set<string>();
  const ask = async (address: string): Promise<NodeAudit[]> => {
    try {
      const call = { clusterId, timeoutMs: LIST_TIMEOUT_MS, signal };
      // A node may have several names.
      const { id } = await describeNode(connections, address, call);
      if (asked.has(id)) return [];
      asked.add(id);
      const request = { clusterId, method: 'searchAudit', requestId: '-', args: query };
      const reply = await connections.send(
        address,
        { ...request, service: 'node' },
        SEARCH_TIMEOUT_MS,
        signal,
      );
      const { isOn, problem } = reply as NodeAudit;
      if (!isOn) gaps.push(`The audit log of ${address} is off`);
      if (problem) gaps.push(`Records of ${address} may be missing, because ${problem}`);
      return [reply as NodeAudit];
    } catch (error) {
      const why = isStoreError(error, 'NotSupported')
        ? 'it runs an earlier release'
        : messageOf(error);
      gaps.push(`The records of ${address} are missing: ${why}`);
      return [];
    }
  };
  const addresses = new Set([...datanodes, ...om.members, ...scm.members, ...nodes]);
  const replies = (await Promise.all([...addresses].map(ask))).flat();
  signal?.throwIfAborted();
  const records = replies.flatMap((reply) => reply.records).sort(newestFirst);
  const timesMs = replies.flatMap(({ sinceMs }) => sinceMs ?? []);
  return {
    ...(timesMs.length > 0 && { sinceMs: Math.max(...timesMs) }),
    isOn: replies.some(({ isOn }) => isOn),
    records: records.slice(0, query.limit ?? DEFAULT_AUDIT_LIMIT),
    gaps: gaps.sort(),
  };
}
