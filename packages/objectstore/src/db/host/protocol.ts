/**
 * A *host* is a process that runs the databases of one copy of a node's metadata (spec: O-132).
 * LevelDB has one compaction thread for a process, and takes locks on the caller's thread. So a
 * drive that hangs stops every database in the process, and its main thread too.
 */

import { codeOf } from '../../common/files.js';
import { type ErrorRecord, isStoreError, StoreError, toErrorRecord } from '../../model/errors.js';
import type { Empty } from '../../rpc/control/service.js';
import type { Opening } from '../engine/opening.js';
import type {
  CheckpointFile,
  Digest,
  StoredPage,
  StoredRange,
  StoredTable,
} from '../engine/types.js';
import { DatabaseError } from '../records.js';

/** Starts hosts. The simulator replaces it. */
export interface HostPlatform {
  /** Called before any file is opened on the drives. */
  prepare(): void;
  /** It never throws, and calls no event before it returns. */
  start(events: HostEvents): HostHandle;
}

export interface HostEvents {
  onMessage(text: string): void;
  /** No operation of the host is left on its drive. */
  onExit(reason: string): void;
}

export interface HostHandle {
  post(text: string): void;
  /** `onExit` follows, once its drive lets it go. */
  kill(): void;
}

/** The folder that the node holds, and the only one that the host may change (spec: O-80d). */
export interface HostFolder {
  readonly path: string;
  readonly id: string | undefined;
  readonly timeoutMs: number;
}

/** A key, and its record unless it is deleted. */
export type Change = readonly [key: string, record?: string | null | undefined];

export interface OfDatabase {
  readonly database: number;
}

export interface OfSnapshot extends OfDatabase {
  readonly snapshot: number;
}

/** What a host serves. The node numbers the databases and their snapshots. */
export interface HostApi {
  /** Touches no drive. */
  greet(args: Empty): { readonly release: string | undefined };
  attach(args: HostFolder): void;
  open(args: OfDatabase & { readonly how: Opening; readonly directory: string }): void;
  /** Adds to the next batch, which may be too large for one message. */
  stage(args: OfDatabase & { readonly changes: readonly Change[] }): void;
  write(args: OfDatabase): void;
  tables(args: OfDatabase): StoredTable[];
  verify(args: OfDatabase & { readonly name: string }): void;
  checkpoint(args: OfDatabase): CheckpointFile[];
  verifyCheckpoint(args: OfDatabase): boolean;
  close(args: OfDatabase): void;
  snapshot(args: OfSnapshot): void;
  getMany(args: OfSnapshot & { readonly keys: readonly string[] }): (string | null | undefined)[];
  scan(args: OfSnapshot & { readonly range: StoredRange; readonly count: number }): StoredPage;
  digest(args: OfSnapshot & { readonly before: Digest; readonly count: number }): Digest;
  release(args: OfSnapshot): void;
}

/** What a node serves to its host. */
export interface ParentApi {
  /** A call that takes long is waiting for work that goes on. */
  progress(args: Empty): void;
}

/** Keeps what callers judge an error by: its class, and the system's code of it or of its cause. */
export const HOST_ERRORS = {
  encode(error: unknown): ErrorRecord {
    const record = toErrorRecord(error);
    const code = codeOf(isStoreError(error) ? error.cause : error);
    const kind = error instanceof DatabaseError ? 'database' : isStoreError(error) && 'store';
    return { ...record, details: { ...record.details, kind, code: String(code ?? '') } };
  },

  decode({ reason, message, details: { kind, code, ...details } = {} }: ErrorRecord): Error {
    const cause = Object.assign(new Error(message), code === '' ? {} : { code });
    if (kind === false) return cause;
    const Class = kind === 'database' ? DatabaseError : StoreError;
    return new Class(reason, message, { details, cause });
  },
};
