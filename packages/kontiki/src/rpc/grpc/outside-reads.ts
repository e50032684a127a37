/**
 * Safe timing for resetting streams and closing connections.
 *
 * Node emits events while nghttp2 is still reading: `node:http2` listeners, and the microtasks
 * after them, run in the middle of the read. If a stream is reset or a session is closed there,
 * some Node versions send immediately and free memory that nghttp2 still uses, which corrupts the
 * process (docs/platforms.md lists them). These operations are therefore deferred to a later
 * event-loop tick.
 */
import type { Http2Session, Http2Stream, ServerHttp2Session, ServerHttp2Stream } from 'node:http2';
import type { Timers } from '../../common/runtime.js';
import { constants } from './http2.js';

/** The polling interval, in milliseconds, for a peer that currently accepts no bytes. */
const UNSENT_PAUSE_MS = 10;

/** Calls `reset` in a later tick, unless the stream has ended by then. */
export function resetOutsideReads(http2: Http2Stream, timers: Timers, reset: () => void): void {
  timers.defer(() => {
    if (!http2.closed && !http2.destroyed) reset();
  });
}

/**
 * A client that has not half-closed would keep the stream open. Once everything is written, this
 * signals that nothing more is read (RFC 9113, 8.1).
 */
export function releaseOutsideReads(http2: ServerHttp2Stream, timers: Timers): void {
  if (http2.readableEnded || http2.closed || http2.destroyed) return;
  if (!http2.writableFinished) {
    http2.once('finish', () => releaseOutsideReads(http2, timers));
    return;
  }
  resetOutsideReads(http2, timers, () => {
    if (!http2.readableEnded) http2.close(constants.NGHTTP2_NO_ERROR);
  });
}

/**
 * Defers every later `destroy` of this session to its own tick, including Node's own calls. After a
 * graceful close Node waits for the peer to close its half of the connection, which a dead peer
 * never does; the wait is limited to `closeTimeoutMs`.
 */
export function destroyOutsideReads(
  session: Http2Session,
  timers: Timers,
  closeTimeoutMs: number,
): void {
  const destroy = session.destroy.bind(session);
  // Node exposes the real socket only through the return values of its methods.
  const socket = session.socket.off('close', () => undefined);
  session.destroy = (error, code) =>
    timers.defer(() => {
      if (session.destroyed) return;
      destroy(error, code);
      timers.schedule(closeTimeoutMs, () => socket.destroy(), true);
    });
}

/**
 * Makes `close` of this session send GOAWAY first and close once that is sent. Node resets streams
 * that reach a closed session while it is reading them, but nghttp2 delivers no new streams after
 * sending GOAWAY.
 */
export function closeOutsideReads(session: ServerHttp2Session, timers: Timers): void {
  const close = session.close.bind(session);
  const closeWhenSent = () => {
    if (session.destroyed || session.closed) return;
    if (session.state.outboundQueueSize === 0) close();
    else timers.schedule(UNSENT_PAUSE_MS, closeWhenSent, true);
  };
  let isRequested = false;
  session.close = (callback) => {
    if (callback !== undefined) session.once('close', callback);
    if (session.destroyed) return;
    if (session.socket.destroyed) close();
    else if (!isRequested) {
      isRequested = true;
      session.goaway();
      timers.defer(closeWhenSent);
    }
  };
}
