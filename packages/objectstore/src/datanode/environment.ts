import type { Logger, Runtime } from 'kontiki';
import type { MessagePool } from 'kontiki/internal';
import type { Scheduler } from '../common/scheduler.js';
import type { Tasks } from '../common/tasks.js';
import type { Database } from '../db/database.js';
import type { OpenFiles } from '../drive/open-files.js';
import type { StoreFileSystem } from '../rpc/file-system.js';
import type { DiskQueues } from './disk/disk-queues.js';
import type { DatanodeMetrics } from './metrics.js';
import type { DatanodeSettings } from './settings.js';
import type { Checksums } from './threads/checksums.js';

/** What all parts of a datanode work with. */
export interface Environment {
  readonly settings: DatanodeSettings;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly metrics: DatanodeMetrics;
  /** That of `queues`. */
  readonly fs: StoreFileSystem;
  readonly queues: DiskQueues;
  readonly files: OpenFiles;
  /** For large reads. */
  readonly buffers: Pick<MessagePool, 'lend'>;
  readonly checksums: Checksums;
  /** The block index. */
  readonly index: Database;
  readonly tasks: Tasks;
  readonly scheduler: Scheduler;
  /** Aborts when the datanode closes. */
  readonly signal: AbortSignal;
}
