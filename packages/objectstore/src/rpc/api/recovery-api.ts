/** The methods of the OM and the SCM that an operator needs during and after an incident. */
import type { BlockId, NodeRef } from '../../model/blocks.js';
import type { Empty } from '../control/service.js';
import type { PartRef } from '../om/accounting.js';

export interface OmRecovery {
  /** While it is frozen, the OM applies no lifecycle rule and hands no block to the SCM. */
  setFrozen(args: { isFrozen: boolean }): Empty;
  /**
   * Deletes a version, or with `part` only that part of an upload. It must still have this block,
   * so that a new upload is never hit.
   */
  dismissKey(args: {
    volume: string;
    bucket: string;
    key: string;
    versionId: string;
    part?: PartRef;
    block: BlockId;
  }): { isDeleted: boolean; isLocked?: boolean };
  /**
   * Records that up to 1,000 blocks are lost, whose keys must stay. Returns those that a key still
   * uses. The store no longer answers for them, so the caller has their remains deleted.
   */
  recordLostBlocks(args: { blocks: readonly BlockId[] }): { blocks: readonly BlockId[] };
}

export interface ScmRecovery {
  /** While it is frozen, the SCM sends no datanode a command to delete a block or a replica. */
  setFrozen(args: { isFrozen: boolean }): Empty;
  /** `freezeId` is present while it is frozen, and changes with each call that freezes it. */
  getFreeze(args: Empty): { freezeId?: number };
  /** The containers of a datanode that the SCM has no record of. */
  listUnknown(args: { nodeId: string }): { node: NodeRef; containerIds: readonly number[] };
  /**
   * A page of the blocks whose deletion from a container is pending. `last` is the `after` of the
   * next page, and is absent when none is left.
   */
  listDeleting(args: { containerId: number; after: number }): {
    localIds: readonly number[];
    last?: number;
  };
  /**
   * Makes a record for each of up to 1,000 such containers, after which it is repaired and its
   * blocks can be deleted. One whose replicas differ in their origin is left out.
   */
  adoptContainers(args: { containerIds: readonly number[] }): { containerIds: readonly number[] };
}
