import type { Logger } from '../../../common/logger.js';
import { FromThread, type FromThreadRecord, ToThread } from '../../threads/protocol.js';
import type { ThreadEnd, ThreadLink } from '../../threads/thread-link.js';
import type { TlsOptions } from '../../transport.js';
import type { ToWorker } from '../threads/messages.js';
import { StreamEnds } from '../threads/stream-ends.js';

/** Each transport has sockets of its own in a thread of the pool, and so is their only owner. */
export const OWNER = 1;

/** The data stream connections that one transport has in one thread of the pool. */
export class PooledStreams implements ThreadEnd {
  readonly ends: StreamEnds;
  readonly #link: ThreadLink;
  readonly #id: number;

  constructor(link: ThreadLink, tls: TlsOptions | undefined, logger: Logger) {
    this.#link = link;
    this.#id = link.addOwner(this);
    const postMessage = (batch: ToWorker[]): void => {
      // A packet may be released after its transport has left the thread.
      if (this.ends.isAlive) link.outbox.add([ToThread.DATA_STREAMS, this.#id, batch]);
    };
    this.ends = new StreamEnds({ postMessage, onUseChanged: () => undefined }, logger);
    this.updateTls(tls);
  }

  updateTls(tls: TlsOptions | undefined): void {
    this.ends.post({ kind: 'tls', owner: OWNER, tls });
  }

  /** Lets the thread end. Call it when no connection and no listener is left there. */
  leave(): void {
    this.ends.onExit();
    this.#link.outbox.add([ToThread.LEAVE_DATA_STREAMS, this.#id]);
    this.#link.removeOwner(this.#id);
  }

  receive(record: FromThreadRecord): void {
    if (record[0] === FromThread.DATA_STREAMS) this.ends.receive(record[2]);
  }

  onThreadLost(): void {
    this.ends.onExit();
  }
}
