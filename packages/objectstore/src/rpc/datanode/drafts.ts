/** How a thread of a datanode's process writes the bytes of a block itself (spec: O-110). */
import type { RaftGroupId } from 'kontiki';
import type { Chunk } from '../../model/checksums.js';
import type { DatanodeRequest } from '../../proto/datanode-types.js';

/** An empty file that its writer opens, and never creates. */
export interface DraftFile {
  readonly path: string;
  /** The disk whose queue and deadline its operations take. */
  readonly diskPath: string;
  readonly isUncached: boolean;
}

/** A block under a temporary name. Failures are `ContainerClosed` or `Unavailable`. */
export interface Draft {
  readonly file: DraftFile;
  /** Counts bytes against the disk. Throws if that is full or has failed. */
  account(bytes: number): void;
  /**
   * Gives the block its name, once its writer has closed the file. A stream is then kept for a
   * PutBlock, and a piece is committed. After a failure the draft is abandoned.
   */
  finish(written: Pick<DatanodeRequest, 'whole'> & { readonly chunks: Chunk[] }): Promise<void>;
  /** Removes it. `error` is that of a file operation, and may mark the disk as failed. */
  abandon(error?: Error): void;
}

export interface Drafts {
  /** `header` is a StreamInit. */
  openStream(groupId: RaftGroupId, header: Uint8Array): Promise<Draft>;
  openPiece(containerId: number, localId: number): Promise<Draft>;
}
