import type { Http2Session } from 'node:http2';

/** The window of a connection whose peer has not enlarged it (RFC 9113, 6.9.2). */
const INITIAL_WINDOW_BYTES = 65_535;

/** Smaller writes would cost more than they carry. Enough for 255 busy streams in 1 MiB. */
const MIN_SHARE_BYTES = 2_048;

/**
 * Whether an nghttp2 version serves streams round-robin: 1.65 dropped the priorities of RFC 7540.
 */
export function isRoundRobin(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major === 1 && minor < 65;
}

const IS_ROUND_ROBIN = isRoundRobin(process.versions['nghttp2'] ?? '');

/** The part of an HTTP/2 session that is used. */
type Connection = Pick<Http2Session, 'state'>;

const shares = new WeakMap<Connection, WindowShare>();

/**
 * Divides the flow control window of a connection among the streams that write to it.
 *
 * Newer nghttp2 versions give the whole window to the oldest stream that has data, so one busy
 * group would starve the others. However, Node passes nghttp2 only one write per stream at a time,
 * and peers return half of the window at once: if one write of each stream fits into that half, all
 * streams make progress. No stream waits for another, whose reader may have paused it.
 */
export class WindowShare {
  /** The number of streams with pending writes; the streams update it themselves. */
  busyStreams = 0;
  readonly #connection: Connection;
  /** The largest window seen so far. */
  #windowBytes = INITIAL_WINDOW_BYTES;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /**
   * The WindowShare of a connection; undefined if nghttp2 is fair by itself or the connection is
   * gone.
   */
  static of(connection: Connection | undefined): WindowShare | undefined {
    if (IS_ROUND_ROBIN || connection === undefined) return undefined;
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

  /** One share is reserved for the final bytes of streams, which is all that a small call sends. */
  #shareBytes(): number {
    return Math.max(MIN_SHARE_BYTES, Math.floor(this.#windowBytes / 2 / (this.busyStreams + 1)));
  }
}
