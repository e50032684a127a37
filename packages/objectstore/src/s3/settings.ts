import { withDefaults } from '../common/options.js';
import { StoreError } from '../model/errors.js';

/** The timings and limits of the S3 gateway. */
export interface S3Settings {
  /** How long a client may take to send 16 KiB of a body, or to read 512 KiB of a response. */
  readonly idleTimeoutMs: number;
  /** How long a client may take for the TLS handshake, the headers, and the fields of a form. */
  readonly headersTimeoutMs: number;
  /** How long an unused connection stays open. Longer than the pools of clients and proxies. */
  readonly keepAliveTimeoutMs: number;
  /** How long the body of a refused request is discarded, so that the client sees the error. */
  readonly lingerMs: number;
  /** How long `close` waits for the requests in flight. */
  readonly closeGraceMs: number;
  /** The interval at which a slow copy sends a space, to keep its client waiting. */
  readonly heartbeatMs: number;
  /**
   * Connections beyond this number are closed at once. For the commands, the default is at most
   * half of the limit on open files. 0 closes every connection, and does not lift the limit.
   */
  readonly maxConnections: number;
  /**
   * Requests served at a time, without those that wait for their clients. Others wait. With 0,
   * every request waits, and then gets SlowDown.
   */
  readonly maxRequests: number;
  /**
   * Bodies that stream at full speed, downloads only in the first half. Others go range by range.
   * A download below 2 MiB counts by its size, so eight of 256 KiB count as one.
   */
  readonly maxTransfers: number;
  /**
   * Pages of listings, and uploads of 16 KiB to 1 MiB, in memory at a time. Others wait. On each
   * thread, uploads above 256 KiB take at most a quarter of this number.
   */
  readonly maxBuffers: number;
  /** XML requests above 256 KiB in memory at a time. Others wait. */
  readonly maxLargeDocuments: number;
  /** How long a request waits for one of these limits before it gets SlowDown. */
  readonly queueTimeoutMs: number;
  /** The size of the request line and the headers together. */
  readonly maxHeaderBytes: number;
  /** The size of an XML request body. */
  readonly maxXmlBytes: number;
  /** The size of a form before its file. */
  readonly maxFormBytes: number;
  /** The size of one PUT, one part or one copy. */
  readonly maxUploadBytes: number;
  /** Has no effect: a body is hashed on the thread that receives it. */
  readonly maxHashThreads: number;
  /** Has no effect, like `maxHashThreads`. */
  readonly hashThreadIdleMs: number;
  /** What slow uploads may keep on the disk of the node's directory. */
  readonly maxSpoolBytes?: number;
  /** The steps that policies may take for one DeleteObjects. Further keys get SlowDown. */
  readonly maxBatchSteps?: number;
  /** Clients that listen to events at a time. */
  readonly maxListeners?: number;
  /** How often a transfer or a listener is checked against the present keys and policies. */
  readonly recheckMs?: number;
  /**
   * Objects up to this size are committed with their bytes. 0 turns that off, and a value above
   * 60 KiB counts as 60 KiB.
   */
  readonly inlineBytes?: number;
  /**
   * The most threads that serve S3 in place of the main thread, up to 64. They start under load.
   * Default: 0, and for the commands as many as the cores and the memory allow, up to 16.
   */
  readonly threads?: number;
  /** So many threads start with the node, and stay. It raises the default of `threads`. */
  readonly minThreads?: number;
  /** The interval at which the load of each thread is measured, from 10 to 60,000. */
  readonly threadCheckMs?: number;
  /**
   * A thread that has not answered for this long is replaced, and its connections are lost. At
   * least `threadCheckMs`. A value below a few seconds also ends threads that are merely busy.
   */
  readonly threadTimeoutMs?: number;
}

export const DEFAULT_S3_SETTINGS: Required<S3Settings> = {
  idleTimeoutMs: 60_000,
  headersTimeoutMs: 60_000,
  keepAliveTimeoutMs: 125_000,
  lingerMs: 5000,
  closeGraceMs: 10_000,
  heartbeatMs: 10_000,
  maxConnections: 10_000,
  maxRequests: 2048,
  maxTransfers: 64,
  maxBuffers: 256,
  maxLargeDocuments: 4,
  queueTimeoutMs: 20_000,
  maxHeaderBytes: 32 * 1024,
  maxXmlBytes: 8 * 1024 * 1024,
  maxFormBytes: 64 * 1024,
  maxUploadBytes: 5 * 1024 ** 3,
  maxHashThreads: 4,
  hashThreadIdleMs: 30_000,
  maxSpoolBytes: 32 * 1024 ** 3,
  maxBatchSteps: 200_000_000,
  maxListeners: 100,
  recheckMs: 10_000,
  inlineBytes: 16 * 1024,
  threads: 0,
  minThreads: 0,
  threadCheckMs: 1000,
  threadTimeoutMs: 30_000,
};

const MAX_THREADS = 64;
const MIN_THREAD_CHECK_MS = 10;
const MAX_THREAD_CHECK_MS = 60_000;

/** The defaults with these settings. Throws for an unknown or unusable one. */
export function s3SettingsOf(given: Partial<S3Settings> | undefined): Required<S3Settings> {
  const settings = withDefaults<Required<S3Settings>>('s3', DEFAULT_S3_SETTINGS, given);
  const refuse = (name: keyof S3Settings, wanted: string): StoreError =>
    new StoreError('InvalidConfiguration', `the setting s3.${name} must be ${wanted}`);
  for (const name of ['threads', 'minThreads'] as const) {
    if (Number.isInteger(settings[name]) && settings[name] <= MAX_THREADS) continue;
    throw refuse(name, `a whole number from 0 to ${MAX_THREADS}`);
  }
  const { threadCheckMs, threadTimeoutMs } = settings;
  if (threadCheckMs < MIN_THREAD_CHECK_MS || threadCheckMs > MAX_THREAD_CHECK_MS) {
    throw refuse('threadCheckMs', `from ${MIN_THREAD_CHECK_MS} to ${MAX_THREAD_CHECK_MS}`);
  }
  if (threadTimeoutMs < threadCheckMs) {
    const values = `which is ${threadCheckMs}, but is ${threadTimeoutMs}`;
    throw refuse('threadTimeoutMs', `at least s3.threadCheckMs, ${values}`);
  }
  return settings;
}
