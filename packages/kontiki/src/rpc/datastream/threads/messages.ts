/**
 * What the main thread and a worker thread of data streams tell each other, in batches. Packet data
 * lies in shared memory and is not copied on the way. The main thread numbers its connections,
 * servers and writes from 1 up, a worker the connections that it accepts from -1 down.
 */
import type { LogLevel } from '../../../common/logger.js';
import type { PeerIdentity, TlsOptions } from '../../transport.js';
import type { ConnectOptions, ListenOptions, PacketHead, PacketServer } from '../types.js';

/** `owner` names a client or server: threads can be shared, certificates cannot. */
export type ToWorker =
  | { kind: 'tls'; owner: number; tls: TlsOptions | undefined }
  | { kind: 'leave'; owner: number }
  | { kind: 'connect'; owner: number; id: number; options: ConnectOptions }
  | { kind: 'listen'; owner: number; id: number; options: ListenOptions; copyOf?: number }
  | { kind: 'closeServer'; id: number }
  /** The server stops accepting, and closes when its peers have left. */
  | { kind: 'retireServer'; id: number }
  | { kind: 'send'; id: number; write: number; head: PacketHead; data: Uint8Array[] }
  /** A reply without data, whose sender does not wait to hear that it was written. */
  | { kind: 'sendAhead'; id: number; write: number; head: PacketHead }
  | { kind: 'close'; id: number }
  | { kind: 'destroy'; id: number; reason: string }
  | { kind: 'release'; packet: number }
  | { kind: 'ping' };

export interface Listening {
  readonly address: PacketServer['address'];
  readonly descriptor: number | undefined;
}

export type FromWorker =
  | { kind: 'listening'; id: number; bound: Listening }
  | { kind: 'listenFailed'; id: number; reason: string; code: unknown }
  | { kind: 'serverClosed'; id: number }
  | { kind: 'accepted'; server: number; id: number; peer: PeerIdentity }
  | { kind: 'packet'; id: number; packet: number; head: PacketHead; data: Uint8Array }
  | { kind: 'written'; write: number }
  | { kind: 'closed'; id: number; reason: string | undefined }
  | { kind: 'pong' }
  | { kind: 'log'; level: LogLevel; text: string };

/** Posting a view copies all of the buffer beneath it, and small ones share a slab. */
export function portableHead(head: PacketHead): PacketHead {
  const { clientId, commitInfos } = head;
  return { ...head, clientId: new Uint8Array(clientId), commitInfos: new Uint8Array(commitInfos) };
}

/**
 * Collects messages, and posts those of one tick together. Each post wakes the other thread, so a
 * message that `mayWait` stays until another one is posted.
 */
export function createOutbox<T>(port: {
  postMessage(batch: T[]): void;
}): (message: T, mayWait?: boolean) => void {
  let batch: T[] = [];
  let isDue = false;
  const flush = (): void => {
    isDue = false;
    port.postMessage(batch);
    batch = [];
  };
  return (message, mayWait = false) => {
    batch.push(message);
    if (isDue || mayWait) return;
    isDue = true;
    queueMicrotask(flush);
  };
}
