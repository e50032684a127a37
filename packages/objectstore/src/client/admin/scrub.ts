import type { NodeRef } from '../../model/blocks.js';
import { isStoreError, messageOf } from '../../model/errors.js';
import { type ScrubAction, type ScrubStatus, scrubNode } from '../../rpc/api/node-api.js';
import type { Abortable } from '../object-options.js';
import type { StatusSource } from '../status/status.js';

/** Which datanodes a call about scrubs concerns. */
export interface ScrubOptions extends Abortable {
  /** Default: every datanode. */
  readonly node?: string | undefined;
}

/** The state of one datanode's scrubs, or why it is unknown. */
export interface NodeScrub extends NodeRef, ScrubStatus {
  /** Why the node did not reply. */
  readonly failure?: string;
}

/** The state of the scrubs, in which datanodes read their blocks and verify the checksums. */
export interface ScrubReport {
  /** Names the format of this report and its version. */
  readonly schema: 'kontiki.objectstore.scrub/1';
  /** One entry for each datanode that was asked, even if it did not reply. */
  readonly nodes: readonly NodeScrub[];
}

const TIMEOUT_MS = 10_000;

/** A node that does not reply holds up no other. */
export async function scrub(
  { scm, connections, clusterId }: StatusSource,
  action: ScrubAction,
  only: NodeRef | undefined,
  signal: AbortSignal | undefined,
): Promise<ScrubReport> {
  const all = only === undefined ? (await scm.call('getStatus', {}, { signal })).nodes : [only];
  const ask = async ({ id, address }: NodeRef): Promise<NodeScrub> => {
    try {
      const options = { clusterId, timeoutMs: TIMEOUT_MS, signal };
      return { id, address, ...(await scrubNode(connections, { address, action }, options)) };
    } catch (error) {
      signal?.throwIfAborted();
      const isOutdated = isStoreError(error, 'NotSupported');
      return { id, address, failure: isOutdated ? 'it runs an earlier release' : messageOf(error) };
    }
  };
  return { schema: 'kontiki.objectstore.scrub/1', nodes: await Promise.all(all.map(ask)) };
}
