/**
 * Posts an accepted connection to another thread, without leaking it to child processes.
 *
 * Node moves a socket with `dup`, whose copy lacks the flag close-on-exec. Each later child process
 * would inherit the connection and keep it open. A peer would then not notice that the server has
 * closed it, and would wait for replies until the child exits.
 */
import { Socket } from 'node:net';
import type { Transferable, Worker } from 'node:worker_threads';
import { loadSystemCall } from '../../runtime/foreign-functions.js';

const CLOSE_RANGE = 436n;
const CLOSE_RANGE_CLOEXEC = 4n;
const FIRST_AFTER_STDIO = 3n;
const LAST_DESCRIPTOR = 0xffff_ffffn;

/** Keeps the descriptors of moved sockets from children. Null if that is impossible here. */
let seal: (() => void) | null | undefined;

function findSeal(): (() => void) | null {
  // On macOS, Node starts a child process with its standard streams alone.
  if (process.platform === 'darwin') return () => undefined;
  const call = loadSystemCall();
  if (call === undefined) return null;
  const sealFrom = (first: bigint): number =>
    call(CLOSE_RANGE, first, LAST_DESCRIPTOR, CLOSE_RANGE_CLOEXEC);
  // The call fails before Linux 5.11, and under some filters of system calls.
  if (sealFrom(LAST_DESCRIPTOR) !== 0) return null;
  // Node does not tell the number of the copy. All its other descriptors have the flag already.
  return () => void sealFrom(FIRST_AFTER_STDIO);
}

/** Whether `postSocket` works here. Node can move a socket from release 26.6 on. */
export function canHandOver(): boolean {
  if (seal === undefined) {
    const isTransfer = ({ description }: symbol) => description === 'messaging_transfer_symbol';
    seal = Object.getOwnPropertySymbols(Socket.prototype).some(isTransfer) ? findSeal() : null;
  }
  return seal !== null;
}

/** Moves a socket that `message` contains. Throws if the socket cannot be moved. */
export function postSocket(worker: Worker, message: unknown, socket: Socket): void {
  if (!canHandOver()) throw new Error('a connection cannot move to another thread here');
  // Node's types do not list a socket among what can be transferred.
  worker.postMessage(message, [socket as unknown as Transferable]);
  seal?.();
}
