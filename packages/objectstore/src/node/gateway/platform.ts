/** What gateway threads take from the machine. The simulator replaces all of it. */

import type { Logger } from 'kontiki';
import type { FreedMemory } from 'kontiki/internal';
import type { Batch, Post } from '../../rpc/channel.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import type { StoreRuntime } from '../../rpc/transport.js';
import type { S3Platform } from '../../s3/index.js';

/** The part of the time since its last call in which the calling thread did not wait. */
export type BusyMeter = () => number;

/** In place of a batch: tells a worker thread to break its connections and to exit. */
export const END = 'end';

/** A batch as it crosses between worker threads. A bare text is much cheaper to clone. */
export type ThreadMessage = Batch | string;

export const messageOfBatch = (batch: Batch): ThreadMessage =>
  batch.attachments.length === 0 ? batch.text : batch;

export const batchOfMessage = (message: ThreadMessage): Batch =>
  typeof message === 'string' ? { text: message, attachments: [] } : message;

export interface ThreadEvents {
  onMessage(batch: Batch): void;
  /** The thread runs no more code, and its sockets and files are closed. */
  onExit(error: Error | undefined): void;
}

export interface ThreadHandle {
  readonly post: Post;
  /** `onExit` follows, unless the thread is stuck. */
  kill(): void;
}

export interface ThreadPlatform {
  /** Whether the main thread passes each connection on, or the threads accept from its socket. */
  readonly accepting: 'handOver' | 'sharedSocket';
  start(events: ThreadEvents): ThreadHandle;
  readonly busy: BusyMeter;
  /** How many of the machine's cores were idle since the last call. */
  spareCores(): number;
  /** Returns the memory of ended threads to the system. The simulator has none to return. */
  freedMemory?(logger: Logger): Pick<FreedMemory, 'schedule' | 'cancel'>;
}

/** The machine as a gateway thread sees it. */
export interface InnerPlatform {
  readonly runtime: StoreRuntime;
  readonly fileSystem: StoreFileSystem;
  readonly s3?: S3Platform | undefined;
  readonly post: Post;
  readonly busy: BusyMeter;
}
