import type { RaftClientReply, RaftGroupId } from 'kontiki';
import type { Chunk } from '../../model/checksums.js';

/** What a writer needs of the reply of a pipeline's leader. */
export interface LocalReply {
  readonly message?: RaftClientReply['message'];
  readonly exception?: RaftClientReply['exception'];
}

/** The bytes of one block, on their way into its file on this process's datanode. */
export interface LocalStream {
  /** Appends bytes, which are in use until the promise settles. */
  write(parts: readonly Uint8Array[]): Promise<void>;
  /**
   * Keeps the bytes, which have these checksums, for a PutBlock. They are removed if none comes.
   */
  close(chunks: Chunk[]): Promise<void> | void;
  /** Removes the bytes, unless a log entry refers to them. */
  abandon(): void;
}

/** The datanode of this process, which is written to without a socket. */
export interface WriteTarget {
  readonly nodeId: string;
  /** The pipeline's leader, as far as its member of that pipeline knows. */
  leaderOf(groupId: RaftGroupId): Promise<string | undefined>;
  /**
   * Undefined, or a rejection, unless it leads the pipeline. `message` is in use until the promise
   * settles. See `DatanodeRequest.dataCrc`.
   */
  submit(
    groupId: RaftGroupId,
    message: Uint8Array,
    dataCrc?: number,
  ): Promise<LocalReply> | undefined;
  /** Undefined unless it runs a member of the pipeline. `header` is a StreamInit. */
  openStream(groupId: RaftGroupId, header: Uint8Array): Promise<LocalStream> | undefined;
}
