import type { TlsOptions } from 'kontiki';

/** The first message to a server process. */
export interface ServerSetup {
  readonly id: string;
  /** Peer names with their addresses. */
  readonly peers: Readonly<Record<string, string>>;
  readonly groupUuids: readonly string[];
  readonly storageDirectory: string;
  readonly tls: TlsOptions | undefined;
  readonly properties: Readonly<Record<string, string>>;
}

/** A request to a server process. It replies to each with a `ServerStatus`. */
export type Request = 'status' | 'collect' | 'write' | 'applied';

/** The reply of a server process. */
export interface ServerStatus {
  /** Groups that this server leads, ready for requests. */
  readonly leads: number;
  /** Groups whose leader this server knows. */
  readonly led: number;
  /** Groups that have applied all that is in this server's log; 0 for the cheap `status`. */
  readonly applied: number;
  /** Groups that accepted a write from this server, as their leader. */
  readonly written: readonly string[];
  /** The reason for the last failed write. */
  readonly lastRejection: string | undefined;
  /** Append requests sent since the start. */
  readonly appendsSent: number;
  /** Append streams to other servers that are open. */
  readonly appendStreams: number;
  /** Heap and buffers without garbage, bytes; 0 except for `collect`. */
  readonly heapBytes: number;
}
