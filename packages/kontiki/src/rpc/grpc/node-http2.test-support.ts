import type { Http2Session } from 'node:http2';

/**
 * Defers every `destroy` of a `node:http2` session to its own tick. Inside one of its listeners,
 * that corrupts the memory of some Node versions.
 */
export function destroyOutsideReads(session: Http2Session): void {
  const destroy = session.destroy.bind(session);
  session.destroy = (error, code) => {
    setImmediate(() => destroy(error, code));
  };
}
