/** How a client moves bytes. Its memory is bounded by these, whatever the size of a key. */
export interface TransferSettings {
  /** The size of the blocks that it writes. */
  readonly blockBytes: number;
  /** The blocks of one upload that are in flight at once. */
  readonly parallelBlocks: number;
  /** When all uploads together hold this much, each goes on with one short block at a time. */
  readonly uploadMemoryBytes: number;
  /** A block that cannot be written or read for this long fails the transfer. */
  readonly retryTimeoutMs: number;
  /** How blocks reach the datanodes; `auto` chooses by size. */
  readonly writePath: 'auto' | 'raft' | 'stream';
}

export const DEFAULT_TRANSFER_SETTINGS: TransferSettings = {
  blockBytes: 16 * 1024 * 1024,
  parallelBlocks: 3,
  uploadMemoryBytes: 96 * 1024 * 1024,
  retryTimeoutMs: 45_000,
  writePath: 'auto',
};
