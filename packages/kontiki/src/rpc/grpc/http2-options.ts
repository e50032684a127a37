import type { Settings } from 'node:http2';
import type { TransportLimits } from '../transport.js';

/**
 * The minimum advertised header list size, needed for Ratis' trailers with serialized stack traces
 * (spec: wire-grpc 4.3).
 */
const MIN_HEADER_LIST_BYTES = 65_536;

/**
 * Effectively unlimited. Node counts unsent messages against this limit and refuses new streams
 * above it, and Node 20 never subtracts those of streams that ended early. Messages and streams
 * have their own limits.
 */
const MAX_SESSION_MEMORY_MB = 1_000_000;

/** The value that Ratis servers advertise. */
const MAX_CONCURRENT_STREAMS = 2_147_483_647;

const MAX_WINDOW_BYTES = 2_147_483_647;

/**
 * Ratis sends no `date` header. (An option of Node's `respond` that its type declarations omit.)
 */
export const NO_DATE = { sendDate: false } as const;

/**
 * Older Node versions read nothing from a connection while a write to it is pending. If both ends
 * write more than their socket buffers hold, they deadlock. On those versions clients therefore
 * leave the connection window at 64 KiB, which the buffers do hold, so servers finish their writes
 * and keep reading. (Ratis always reads.)
 */
export const READS_WHILE_WRITING = readsWhileWriting(process.versions.node);

/** Whether a Node version has the fix: 24.22, 26.13 and their successors. */
export function readsWhileWriting(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major > 26 || (major === 26 && minor >= 13) || (major === 24 && minor >= 22);
}

/** The HTTP/2 window of streams and connections, within what the protocol allows. */
export function windowBytes(limits: TransportLimits): number {
  return Math.min(MAX_WINDOW_BYTES, Math.max(65_535, limits.flowControlWindowBytes));
}

/** SETTINGS of both ends (spec: wire-grpc 3.1). */
export function http2Settings(limits: TransportLimits, server: boolean): Settings {
  return {
    initialWindowSize: windowBytes(limits),
    maxHeaderListSize: Math.max(MIN_HEADER_LIST_BYTES, limits.maxHeaderListBytes),
    ...(server ? { maxConcurrentStreams: MAX_CONCURRENT_STREAMS } : { enablePush: false }),
  };
}

/**
 * Limits of one HTTP/2 session. Ratis cancels calls routinely, so newer Node versions are
 * configured to tolerate many resets before they close the session (older ones ignore the two
 * stream reset options).
 */
export function http2SessionOptions(limits: TransportLimits, server: boolean) {
  return {
    settings: http2Settings(limits, server),
    maxSessionMemory: MAX_SESSION_MEMORY_MB,
    maxDeflateDynamicTableSize: 4_096,
    maxOutstandingPings: 10,
    // Ratis does not encode leading or trailing spaces in its messages; newer Node versions would
    // drop such fields.
    strictFieldWhitespaceValidation: false,
    streamResetBurst: 100_000,
    streamResetRate: 10_000,
  };
}
