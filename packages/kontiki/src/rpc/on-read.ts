import type { OnReadOpts, Socket } from 'node:net';

interface SocketInternals {
  readonly _handle?: { useUserBuffer?(buffer: Uint8Array): void } | null;
}

const NEVER_DETACHED = new ArrayBuffer(0);

/** Node's native code finds the memory of a view without this property. */
class SharedTarget extends Uint8Array<ArrayBufferLike> {
  override get buffer(): ArrayBuffer {
    return NEVER_DETACHED;
  }
}

/**
 * The same bytes in a form that `onread.buffer` may return, and that serves nothing else. After
 * each read, Node 26.15 asks the target's `buffer` whether it is detached. That call throws for
 * shared memory.
 */
export function readTargetOf(bytes: Uint8Array): Uint8Array {
  const { buffer, byteOffset, length } = bytes;
  return buffer instanceof SharedArrayBuffer ? new SharedTarget(buffer, byteOffset, length) : bytes;
}

/**
 * Gives a connected socket the `onread` option, which Node's API offers to connecting sockets only.
 * Returns false, having changed nothing, on a Node version whose sockets are built differently.
 */
export function installOnRead(socket: Socket, onread: OnReadOpts): boolean {
  const symbols = Object.getOwnPropertySymbols(socket);
  const [buffer, generator, callback] = ['kBuffer', 'kBufferGen', 'kBufferCb'].map((name) =>
    symbols.find(({ description }) => description === name),
  );
  const { _handle: handle } = socket as SocketInternals;
  if (buffer === undefined || generator === undefined || callback === undefined) return false;
  if (handle?.useUserBuffer === undefined || typeof onread.buffer !== 'function') return false;
  const first = onread.buffer();
  Object.assign(socket, {
    [buffer]: first,
    [generator]: onread.buffer,
    [callback]: onread.callback,
  });
  handle.useUserBuffer(first);
  return true;
}
