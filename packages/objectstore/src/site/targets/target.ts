/** The storage that holds a copy: a folder, or a prefix in a bucket of an S3 service. */
import { type StoreError, withNextStep } from '../../model/errors.js';

/** A failure that may pass. It is marked, so that nobody takes it for one of the store itself. */
export const unavailable = (problem: string, next: string, cause?: unknown): StoreError =>
  withNextStep('Unavailable', problem, next, { cause, details: { isOfTarget: true } });

export interface ListedFile {
  /** Below the target's root, with forward slashes. */
  readonly name: string;
  readonly size: number;
}

export interface PutOptions {
  readonly signal: AbortSignal;
  /** Awaited before each slice is sent. With 0 bytes it only reports progress. */
  pace(bytes: number): Promise<void>;
  /** Asks for a retention in compliance mode. */
  readonly lockUntilMs?: number | undefined;
  /** The value of `COPY_LABEL`. */
  readonly label?: string | undefined;
}

export interface ByteRange {
  readonly start: number;
  /** Exclusive. It may lie beyond the end of the file. */
  readonly end: number;
}

/**
 * Every method rejects with a StoreError that names the cause. No name is written with two
 * contents, so a call may be repeated.
 */
export interface Target {
  /** When it resolves, the whole file is durable. */
  put(name: string, bytes: Buffer, options: PutOptions): Promise<void>;
  /** The bytes that were first written under this name, or undefined if there is no such file. */
  get(name: string, signal: AbortSignal, range?: ByteRange): Promise<Buffer | undefined>;
  /** The files below a folder, in pages. `after` leaves out the names up to that one. */
  list(folder: string, signal: AbortSignal, after?: string): AsyncIterable<readonly ListedFile[]>;
  /** False if the target refuses, as it does for a locked file. */
  delete(name: string, signal: AbortSignal): Promise<boolean>;
  extendLock(name: string, untilMs: number, signal: AbortSignal): Promise<void>;
}

/** The metadata by which a store knows that an object is a file of a copy, and of which. */
export const COPY_LABEL = 'kontiki-copy-of';
/** No file of a copy is larger. */
export const MAX_FILE_BYTES = 64 * 1024 * 1024;
/** The bytes between two calls of `pace`. */
export const SLICE_BYTES = 256 * 1024;
