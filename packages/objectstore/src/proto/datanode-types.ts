/** The messages of `datanode.proto`, flattened. */
import type { Chunk } from '../model/checksums.js';
import type { ShardSet, WholeBlock } from '../model/pieces.js';

export const READ_SERVICE_PATH = '/hadoop.hdds.datanode.XceiverClientProtocolService/send';

/** The Java class of a refused write that makes Ozone's client take another container. */
export const CONTAINER_NOT_OPEN_CLASS =
  'org.apache.hadoop.hdds.scm.container.common.helpers.ContainerNotOpenException';

/** The largest chunk that a datanode accepts. */
export const MAX_CHUNK_BYTES = 8 * 1024 * 1024;

export const Command = {
  CreateContainer: 1,
  ReadContainer: 2,
  UpdateContainer: 3,
  DeleteContainer: 4,
  ListContainer: 5,
  PutBlock: 6,
  GetBlock: 7,
  DeleteBlock: 8,
  ListBlock: 9,
  ReadChunk: 10,
  DeleteChunk: 11,
  WriteChunk: 12,
  ListChunk: 13,
  CompactChunk: 14,
  PutSmallFile: 15,
  GetSmallFile: 16,
  CloseContainer: 17,
  GetCommittedBlockLength: 18,
  StreamInit: 19,
  StreamWrite: 20,
  FinalizeBlock: 21,
  Echo: 22,
  GetContainerChecksumInfo: 23,
  ReadBlock: 24,
} as const;

export function commandName(command: number): string {
  return Object.entries(Command).find(([, value]) => value === command)?.[0] ?? `${command}`;
}

export const Result = {
  SUCCESS: 1,
  UNSUPPORTED_REQUEST: 2,
  MALFORMED_REQUEST: 3,
  CONTAINER_NOT_FOUND: 9,
  IO_EXCEPTION: 10,
  NO_SUCH_BLOCK: 12,
  CHECKSUM_MISMATCH: 16,
  UNABLE_TO_FIND_CHUNK: 17,
  UNKNOWN_BCSID: 37,
  CONTAINER_NOT_OPEN: 39,
  /** Our own: the block of this piece is longer than the reader assumes. */
  OTHER_BLOCK_LENGTH: 1000,
} as const;

/** A field that a command does not have is 0, false or empty. */
export interface DatanodeRequest {
  command: number;
  traceId: string;
  containerId: number;
  /** In ListBlock, the first to list. */
  localId: number;
  commitSequenceId: number;
  /** WriteChunk, PutSmallFile and ReadChunk. */
  chunk: Chunk | undefined;
  /** PutBlock, PutSmallFile, and the last write of a piece. */
  chunks: Chunk[];
  isLast: boolean;
  /** ReadBlock. A length of 0 means to the end. */
  offset: number;
  length: number;
  /** The blocks of ListBlock, or the bytes in each response to ReadBlock. */
  limit: number;
  verify: boolean;
  /** ListBlock may leave out the checksums that only trailers have. */
  isBrief: boolean;
  isUncommitted: boolean;
  /** A read: what `digestOf` must give for the block. */
  digest: number;
  /** A read of a piece: what `placeOf` must give for the shard. */
  shardPlace: number;
  /** The datanode that the request is meant for, or empty. Any other refuses it. */
  nodeId: string;
  /** The last write of a piece: its block. A read of one: the length that the reader assumes. */
  whole: WholeBlock | undefined;
  /** A write of a piece: the bytes of `chunk`. */
  data: Uint8Array | undefined;
  /** Not on the wire: the CRC-32C of the bytes, if a gateway thread has computed it for a pack. */
  dataCrc: number | undefined;
  /** A feature that the request uses and we do not support. */
  unsupported: string | undefined;
}

export function createRequest(
  command: number,
  containerId: number,
  localId = 0,
  commitSequenceId = 0,
): DatanodeRequest {
  return {
    command,
    traceId: '',
    containerId,
    localId,
    commitSequenceId,
    chunk: undefined,
    chunks: [],
    isLast: false,
    offset: 0,
    length: 0,
    limit: 0,
    verify: false,
    isBrief: false,
    isUncommitted: false,
    digest: 0,
    shardPlace: 0,
    nodeId: '',
    whole: undefined,
    data: undefined,
    dataCrc: undefined,
    unsupported: undefined,
  };
}

export interface BlockData {
  readonly localId: number;
  readonly commitSequenceId: number;
  readonly chunks: readonly Chunk[];
  readonly corruption?: string | undefined;
  /** Present if this is a piece. */
  readonly whole?: WholeBlock | undefined;
}

export interface BlockPage {
  readonly blocks: readonly BlockData[];
  readonly isClosed: boolean;
  readonly commitSequenceId: number;
  readonly deletionSequence: number;
}

export interface DatanodeResponse {
  result: number;
  traceId?: string;
  message?: string;
  /** PutBlock, PutSmallFile and GetCommittedBlockLength. */
  committed?: { readonly commitSequenceId: number; readonly length: number };
  /** GetBlock and FinalizeBlock. */
  block?: BlockData;
  /** ListBlock. */
  page?: BlockPage;
  /** ListContainer: the node's shards of the container. */
  shards?: readonly (ShardSet & { readonly id: number })[];
  /** With `OTHER_BLOCK_LENGTH`. */
  wholeLength?: number;
  /** With `CHECKSUM_MISMATCH`: the drive was read without an error, and lacks the right bytes. */
  isDamaged?: boolean;
  /** ReadChunk, GetSmallFile and ReadBlock. */
  chunk?: Chunk;
  data?: Uint8Array;
}
