/** What a checksum thread does. It has no state, and touches no file (spec: O-112). */
import { type Chunk, chunkOf, matchesChunk } from '../../model/checksums.js';

/** A clone of a Buffer is a Uint8Array. */
type ClonedChunk = Omit<Chunk, 'checksums'> & { readonly checksums: Uint8Array };

export type Job =
  | { readonly kind: 'verify'; readonly data: Uint8Array; readonly chunk: ClonedChunk }
  | { readonly kind: 'sum'; readonly data: Uint8Array }
  | { readonly kind: 'copy'; readonly data: Uint8Array; readonly target: Uint8Array };

/** The checksums for `sum`, and otherwise whether it has succeeded. */
export type JobResult = boolean | Uint8Array;

export interface ChecksumThreadEvents {
  /** The results of the oldest batch. The first call has none, and says that the thread runs. */
  onResults(results: readonly JobResult[]): void;
  onExit(error: Error | undefined): void;
}

export interface ChecksumThread {
  post(jobs: readonly Job[]): void;
  /** It may still run for a while. */
  kill(): void;
}

/** What checksum threads take from the machine. The simulator replaces it. */
export interface ChecksumPlatform {
  /** Whether a thread can see these bytes, and they are worth two messages. */
  suits(data: Uint8Array): boolean;
  start(events: ChecksumThreadEvents): ChecksumThread;
}

const bufferOf = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

export function runJob(job: Job): JobResult {
  switch (job.kind) {
    case 'verify':
      return matchesChunk({ ...job.chunk, checksums: bufferOf(job.chunk.checksums) }, job.data);
    case 'sum':
      // A clone would take all of the buffer that they are a view of.
      return new Uint8Array(chunkOf(0, job.data).checksums);
    case 'copy':
      // From shared memory, `copy` and `set` go byte by byte unless both sides are aligned.
      bufferOf(job.target).fill(job.data);
      return true;
    default:
      return job satisfies never;
  }
}
