import { withDefaults } from '../common/options.js';
import { MAX_BLOCK_BYTES, MAX_PACKED_BYTES } from '../model/blocks.js';
import { StoreError } from '../model/errors.js';

/** How a client moves bytes. Its memory is bounded by these, whatever the size of a key. */
export interface TransferSettings {
  /** The size of the blocks of an upload, from 64 KiB to 256 MiB. */
  readonly blockBytes: number;
  /** The blocks of one upload that are in flight at once. */
  readonly parallelBlocks: number;
  /** When all uploads together hold this much, each goes on with one short block at a time. */
  readonly uploadMemoryBytes: number;
  /** What all downloads together may read ahead. Further ones fetch 1 MiB at a time. */
  readonly downloadMemoryBytes: number;
  /** A block that cannot be written or read for this long fails the transfer. */
  readonly retryTimeoutMs: number;
  /** How blocks reach the datanodes: by `raft` or by data `stream`. `auto` chooses by size. */
  readonly writePath: 'auto' | 'raft' | 'stream';
  /** Blocks up to this size are sent in one request, and share pack files. At most 4 MiB. */
  readonly packedBytes?: number;
}

export const DEFAULT_TRANSFER_SETTINGS: TransferSettings = {
  blockBytes: 16 * 1024 * 1024,
  parallelBlocks: 3,
  uploadMemoryBytes: 96 * 1024 * 1024,
  downloadMemoryBytes: 128 * 1024 * 1024,
  retryTimeoutMs: 45_000,
  writePath: 'auto',
  packedBytes: 512 * 1024,
};

const MIN_BLOCK_BYTES = 64 * 1024;

/** Throws `InvalidConfiguration` for a value that is out of range. */
export function transferSettingsOf(given?: Partial<TransferSettings>): TransferSettings {
  const settings = withDefaults('transfer', DEFAULT_TRANSFER_SETTINGS, given);
  const { blockBytes, parallelBlocks, writePath, packedBytes = 0 } = settings;
  const refuse = (rule: string): never => {
    throw new StoreError('InvalidConfiguration', `the setting transfer.${rule}`);
  };
  if (
    !Number.isInteger(blockBytes) ||
    blockBytes < MIN_BLOCK_BYTES ||
    blockBytes > MAX_BLOCK_BYTES
  ) {
    refuse(`blockBytes must be a whole number from ${MIN_BLOCK_BYTES} to ${MAX_BLOCK_BYTES}`);
  }
  if (packedBytes > MAX_PACKED_BYTES) refuse(`packedBytes must be at most ${MAX_PACKED_BYTES}`);
  if (parallelBlocks < 1) refuse('parallelBlocks must be at least 1');
  if (!['auto', 'raft', 'stream'].includes(writePath)) refuse('writePath is auto, raft or stream');
  return settings;
}
