/**
 * When streams are reset and connections end.
 *
 * Node tells what arrived while nghttp2 still reads: listeners of `node:http2` run in the midst of
 * it, and so do the microtasks after them. If a stream is reset there, or a session ends, some
 * versions of Node send at once and free what nghttp2 goes on to use, which corrupts the memory of
 * the process (docs/platforms.md names them). So all of that happens here, in a turn of its own.
 */
import type { Http2Session, Http2Stream, ServerHttp2Session, ServerHttp2Stream } from 'node:http2';
import type { Timers } from '../../common/runtime.js';
import { constants } from './http2.js';

/** A peer that takes no bytes for the moment is looked at so often, milliseconds. */
const UNSENT_PAUSE_MS = 10;

/** Calls `reset` soon, unless the stream is over by then. */
export function resetOutsideReads(http2: Http2Stream, timers: Timers, reset: () => void): void {
  timers.defer(() => {
    if (!http2.closed && !http2.destroyed) reset();
  });
}

/**
 * A client that has not half-closed would keep the stream open: tells it, once all is written, that
 * nothing more is read (RFC 9113, 8.1).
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
 * From now on `destroy` of this session waits for a turn of its own, when Node calls it, too. After
 * an orderly end Node waits for the peer to close its half of the connection, which a dead one
 * never does: it gets `patienceMs`.
 */
export function destroyOutsideReads(
  session: Http2Session,
  timers: Timers,
  patienceMs: number,
): void {
  const destroy = session.destroy.bind(session);
  // Node lets nobody have the socket itself, but for what its methods return.
  const socket = session.socket.off('close', () => undefined);
  session.destroy = (error, code) =>
    timers.defer(() => {
      if (session.destroyed) return;
      destroy(error, code);
      timers.schedule(patienceMs, () => socket.destroy(), true);
    });
}

/**
 * From now on `close` of this session sends GOAWAY, and closes when that is out. Node resets the
 * streams that reach a closed session while it reads them; but nghttp2 hands it none any more once
 * it has sent a GOAWAY.
 */
export function closeOutsideReads(session: ServerHttp2Session, timers: Timers): void {
  const close = session.close.bind(session);
  const closeWhenSent = () => {
    if (session.destroyed || session.closed) return;
    if (session.state.outboundQueueSize === 0) close();
    else timers.schedule(UNSENT_PAUSE_MS, closeWhenSent, true);
  };
  let isAsked = false;
  session.close = (callback) => {
    if (callback !== undefined) session.once('close', callback);
    if (session.destroyed) return;
    if (session.socket.destroyed) close();
    else if (!isAsked) {
      isAsked = true;
      session.goaway();
      timers.defer(closeWhenSent);
    }
  };
}
