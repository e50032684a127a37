/** The tables of the block index. */
import type { TermIndex } from 'kontiki';
import { numberKey } from '../../db/keys.js';
import { residentTable, table } from '../../db/types.js';
import type { Pipeline } from '../../model/blocks.js';
import { type ChecksumType, type Chunk, digestOf, lengthOf } from '../../model/checksums.js';
import { CODED_COMMIT, type ShardOf, type WholeBlock } from '../../model/pieces.js';
import type { BlockData } from '../../proto/datanode-types.js';
import type { ReplicaState } from '../../rpc/api/heartbeat-api.js';
import type { ScrubResult } from '../../rpc/api/node-api.js';

export const INDEX_FORMAT = { name: 'datanode', version: 1 } as const;

/** The file in a container's folder that has a copy of its rows; see `manifest.ts`. */
export const MANIFEST = 'manifest';

/** The names of the files that hold blocks. */
export const OWN_FILE = /^\d+\.(block|pack)$/;

/** The folder of a disk with the orphans that lay in the folders of containers. */
export const SET_ASIDE = 'set-aside';

/** The random id that ties disks to this index, under the empty key. */
export const INDEX_ID = residentTable<string>('i');

/** The last path of each disk, by its id. */
export const DISKS = residentTable<string>('d');

/** The marks that each disk may bear, by its id; see `disk-marks.ts`. */
export const MARKS = residentTable<readonly string[]>('m');

/** Where the file systems of the disks were mounted when those were last opened. */
export const MOUNT_POINTS = residentTable<true>('o');

/** The disks that are being emptied, by their ids. */
export const EMPTYING = residentTable<true>('e');

/** The scrub on demand. A pass takes the containers after `doneId`, up to `lastId`, in order. */
export interface ScrubRow {
  readonly pass?:
    | (Omit<ScrubResult, 'endedMs'> & { readonly doneId: number; readonly lastId: number })
    | undefined;
  readonly last?: ScrubResult;
}

export const SCRUB = residentTable<ScrubRow>('s');

export interface PipelineRow extends Pipeline {
  /**
   * Set once the group has stopped permanently, since uncommitted entries are applied from then on:
   * the containers to create if they were never written.
   */
  readonly closingWith?: readonly number[];
}

export const PIPELINES = residentTable<PipelineRow>('p');

/** The last applied entry of each pipeline. */
export const APPLIED = residentTable<TermIndex>('a');

export const INDEX_RESIDENT = [
  INDEX_ID,
  DISKS,
  MARKS,
  MOUNT_POINTS,
  EMPTYING,
  SCRUB,
  PIPELINES,
  APPLIED,
];

/** Where a record of a pack file starts. */
export type PackPosition = readonly [pack: number, offset: number];

/** The level from which a container's row has `fileSum` and `deadBytes`. */
export const FILE_TOTALS_LEVEL = 4;

export interface ContainerRow {
  /** A `deleted` row stays while its pipeline exists, so that the log cannot revive it. */
  readonly state: ReplicaState | 'copying' | 'deleted';
  readonly diskId: string;
  readonly pipelineId?: string | undefined;
  /** Of a copy: the pipeline of the original. */
  readonly origin?: string | undefined;
  readonly usedBytes: number;
  readonly blockCount: number;
  /** Absent in a container of the first release. */
  readonly idSum?: number | undefined;
  /** The same for the files that its rows name; see `fileSumOf`. Absent until it is known. */
  readonly fileSum?: number | undefined;
  /** About the bytes in its packs that no row names. It decides no removal. */
  readonly deadBytes?: number | undefined;
  readonly commitSequenceId: number;
  readonly deletionSequence: number;
  readonly logEnd?: TermIndex | undefined;
  readonly isCorrupt?: boolean | undefined;
  /** An fsync has failed, so bytes that can be read may not be on the disk. */
  readonly isUnsynced?: boolean | undefined;
  /** It needs a cleanup: it may have files, records or tombstones that nothing needs. */
  readonly isUntidy?: boolean | undefined;
  /** No record of a log entry that is not applied yet comes before this one. */
  readonly recoverFrom?: PackPosition | undefined;
  /**
   * Present while a shard may have acknowledged pieces whose rows are not durable: the first pack
   * that can have one. See `start/piece-recovery.ts`.
   */
  readonly unindexedFrom?: number | undefined;
  /** Each of its blocks was deleted by name, and then the container itself (spec: O-13b). */
  readonly wasEmptied?: boolean | undefined;
  /** 0 if it must be verified at once. */
  readonly scrubbedAtMs: number;
  /**
   * Present if the rows may not know all that the directory holds: the number of its last pack at
   * that time. Those packs, and block files without a row, are set aside instead of being removed.
   */
  readonly preservedPacks?: number | undefined;
  /** A disk with a second folder of it, which a copy has replaced or a move has left. */
  readonly replacedDiskId?: string | undefined;
  /** The folder on `replacedDiskId` is the durable original of this rebuilt shard. */
  readonly mayReturn?: true | undefined;
  /** Its disk or directory is missing, and nothing waits for its return. */
  readonly isWrittenOff?: boolean | undefined;
  /** While it is open: the blocks that take no more writes (spec: O-63). */
  readonly finalizedIds?: readonly number[] | undefined;
  /** Present if its blocks are pieces. */
  readonly shard?: ShardOf | undefined;
  /** See `ReplicaReport`. */
  readonly wholeBytes?: number | undefined;
  readonly stamp?: number | undefined;
}

export const originOf = (row: ContainerRow): string | undefined => row.origin ?? row.pipelineId;

export const CONTAINERS = table<ContainerRow>('c');

type ChunkRow = readonly [length: number, type: ChecksumType, per: number, base64: string];

/** The length and the CRC-32 of the trailer that follows a piece; see `trailers.ts`. */
export type TrailerRef = readonly [length: number, crc: number];

export type BlockRow = readonly [
  commitSequenceId: number,
  chunks: readonly ChunkRow[],
  record?: PackPosition | null,
  whole?: readonly [length: number, digest: number, chunks: readonly ChunkRow[]],
  trailer?: TrailerRef,
];

/** In place of a deleted block, until its container is closed. */
export const TOMBSTONE = 0;

/** By container and local id. */
export const BLOCKS = table<BlockRow | typeof TOMBSTONE>('b');

/** The bytes of a pack's live records, and a range that has their local ids. */
export type PackRow = readonly [liveBytes: number, minLocalId: number, maxLocalId: number];

/** By container and pack number. */
export const PACKS = table<PackRow>('k');

export interface Block extends BlockData {
  readonly length: number;
  /** Undefined for a block with a file of its own. */
  readonly record: PackPosition | undefined;
  /** With one, `chunks` are coarse, and the writer's checksums need not be in `whole`. */
  readonly trailer?: TrailerRef | undefined;
}

export type Extent = Pick<Block, 'localId' | 'record' | 'length' | 'trailer'>;

/** A block, `deleted` while its tombstone exists, or undefined. */
export type Found = Block | 'deleted' | undefined;

export function keyOf(containerId: number, id: number): string {
  return numberKey(containerId) + numberKey(id);
}

export function createBlock(
  localId: number,
  commitSequenceId: number,
  chunks: readonly Chunk[],
  record?: PackPosition,
): Block {
  return { localId, commitSequenceId, chunks, length: lengthOf(chunks), record };
}

/** All pieces have one shape. Adding a field to a copy of an object is slow. */
export function createPiece(
  localId: number,
  chunks: readonly Chunk[],
  whole?: WholeBlock,
  record?: PackPosition,
): Block {
  const [commitSequenceId, length] = [CODED_COMMIT, lengthOf(chunks)];
  return { localId, commitSequenceId, chunks, length, record, whole };
}

/** The bytes that a row relies on: those of its block, and its trailer. */
export const storedBytesOf = ({ length, trailer }: Extent): number => length + (trailer?.[0] ?? 0);

/** What a block says of itself, and a piece of its block. */
export function wholeOf({ whole, chunks }: BlockData): WholeBlock {
  return whole ?? { length: lengthOf(chunks), digest: digestOf(chunks), chunks };
}

function toChunkRows(chunks: readonly Chunk[]): ChunkRow[] {
  return chunks.map(({ length, checksumType, bytesPerChecksum, checksums }) => [
    length,
    checksumType,
    bytesPerChecksum,
    checksums.toString('base64'),
  ]);
}

function fromChunkRows(rows: readonly ChunkRow[]): Chunk[] {
  let end = 0;
  return rows.map(([length, checksumType, bytesPerChecksum, text]) => {
    end += length;
    const checksums = Buffer.from(text, 'base64');
    return { offset: end - length, length, checksumType, bytesPerChecksum, checksums };
  });
}

export function toBlockRow({ commitSequenceId, chunks, record, whole, trailer }: Block): BlockRow {
  const rows = toChunkRows(chunks);
  if (whole !== undefined) {
    const original = toChunkRows(whole.chunks ?? []);
    const wholeRow = [whole.length, whole.digest, original] as const;
    const row = [commitSequenceId, rows, record ?? null, wholeRow] as const;
    return trailer === undefined ? row : [...row, trailer];
  }
  return record === undefined ? [commitSequenceId, rows] : [commitSequenceId, rows, record];
}

export function fromBlockRow(localId: number, row: BlockRow): Block {
  const [commitSequenceId, rows, record, whole, trailer] = row;
  const chunks = fromChunkRows(rows);
  if (whole === undefined) {
    return createBlock(localId, commitSequenceId, chunks, record ?? undefined);
  }
  const [length, digest, original] = whole;
  return {
    localId,
    commitSequenceId,
    chunks,
    length: lengthOf(chunks),
    record: record ?? undefined,
    whole: { length, digest, chunks: original.length === 0 ? undefined : fromChunkRows(original) },
    trailer,
  };
}

/** Where the bytes of a block are. Unlike `fromBlockRow`, this decodes no checksums. */
export function extentOf(localId: number, [, rows, record, , trailer]: BlockRow): Extent {
  const length = rows.reduce((sum, [bytes]) => sum + bytes, 0);
  return { localId, record: record ?? undefined, length, trailer };
}
