import type { RequestType } from '../../protocol/requests.js';

/** A stream that reaches this many unfinished messages never moves again. */
const TRACKED_MAX = 1_024;

/**
 * The multi-part messages that have begun on an ordered stream and not ended. A client fails such a
 * message if its stream changes, so the stream moves to another connection only between messages.
 */
export class OpenMessages {
  #ids: Set<unknown> | undefined;

  get isEmpty(): boolean {
    return this.#ids === undefined || this.#ids.size === 0;
  }

  /** Call for each request of the stream, in order. */
  track(type: RequestType): void {
    if (type.kind !== 'messageStream') return;
    this.#ids ??= new Set();
    if (this.#ids.size >= TRACKED_MAX) return;
    if (type.endOfRequest) this.#ids.delete(type.streamId);
    else this.#ids.add(type.streamId);
  }
}
