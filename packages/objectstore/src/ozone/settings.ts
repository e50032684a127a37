import { MAX_BLOCK_BYTES } from '../model/blocks.js';

/** The timings and limits of the front end for Ozone's clients. */
export interface OzoneSettings {
  /** How much a client writes into one block. */
  readonly blockBytes: number;
  /** How long a call waits for the OM or the SCM before the client is sent to the next node. */
  readonly leaderTimeoutMs: number;
  /** How long a Hadoop RPC connection may go without a complete frame or a reply. */
  readonly idleTimeoutMs: number;
  /** How long `close` waits for the calls in flight. */
  readonly closeGraceMs: number;
  /** Connections to either port beyond this number are closed at once. */
  readonly maxConnections: number;
  /** Calls served at a time. The clients of others are told to retry. */
  readonly maxCalls: number;
  /** A Hadoop RPC connection is not read while it has this many calls in flight. */
  readonly maxCallsPerConnection: number;
  /** The size of a request. */
  readonly maxRequestBytes: number;
  /** The size of all incomplete requests on a port, and of all requests being served. */
  readonly maxBufferedBytes: number;
}

export const DEFAULT_OZONE_SETTINGS: OzoneSettings = {
  blockBytes: MAX_BLOCK_BYTES,
  leaderTimeoutMs: 6000,
  idleTimeoutMs: 120_000,
  closeGraceMs: 5000,
  maxConnections: 4096,
  maxCalls: 1024,
  maxCallsPerConnection: 64,
  maxRequestBytes: 4 * 1024 * 1024,
  maxBufferedBytes: 64 * 1024 * 1024,
};
