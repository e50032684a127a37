import type { Http2Session } from 'node:http2';

/** Of a connection whose peer has not widened it (RFC 9113, 6.9.2). */
const FIRST_WINDOW_BYTES = 65_535;

/** Smaller writes would cost more than they carry. Enough for 255 busy streams in 1 MiB. */
const MIN_SHARE_BYTES = 2_048;

/** Whether streams take turns in a version of nghttp2: it dropped RFC 7540's priorities in 1.65. */
export function takesTurns(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major === 1 && minor < 65;
}

const TAKES_TURNS = takesTurns(process.versions['nghttp2'] ?? '');

/** What is needed of an HTTP/2 session. */
type Connection = Pick<Http2Session, 'state'>;

const shares = new WeakMap<Connection, WindowShare>();

/**
 * Divides the flow control window of a connection among the streams that write to it.
 *
 * Newer versions of nghttp2 give all of it to the oldest stream that has data, so that one busy
 * group would stop the others for as long as it is busy. But Node shows nghttp2 one
 * write of a stream at a time, and peers give half of the window back at once: if a write of each
 * stream fits into that half, all come on. No stream waits for another, which its reader may have
 * stopped.
 */
export class WindowShare {
  /** The streams with unfinished writes, which count themselves. */
  busyStreams = 0;
  readonly #connection: Connection;
  /** The most that was seen of it. */
  #windowBytes = FIRST_WINDOW_BYTES;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** The one of a connection. None where nghttp2 is fair by itself, or the connection is gone. */
  static of(connection: Connection | undefined): WindowShare | undefined {
    if (TAKES_TURNS || connection === undefined) return undefined;
    let share = shares.get(connection);
    if (share === undefined) {
      share = new WindowShare(connection);
      shares.set(connection, share);
    }
    return share;
  }

  /** How many of `byteCount` bytes a busy stream may put into one write. */
  allow(byteCount: number): number {
    if (byteCount <= this.#shareBytes()) return byteCount;
    this.#windowBytes = Math.max(this.#windowBytes, this.#connection.state.remoteWindowSize ?? 0);
    return Math.min(byteCount, this.#shareBytes());
  }

  /** One share is left for the last bytes of streams, which is all that a small call has. */
  #shareBytes(): number {
    return Math.max(MIN_SHARE_BYTES, Math.floor(this.#windowBytes / 2 / (this.busyStreams + 1)));
  }
}
