import type { ClusterEvent } from '../api/raft.js';

export type NewEvent = Pick<ClusterEvent, 'kind' | 'text'>;

const MAX_EVENTS = 1000;

/** The latest events of the cluster. */
export class Timeline {
  readonly #events: ClusterEvent[] = [];
  #nextId = 1;

  /** Newest first. */
  get events(): ClusterEvent[] {
    return this.#events.toReversed();
  }

  /** Numbers and dates an event, without keeping it. */
  stamp(group: string | null, event: NewEvent): ClusterEvent {
    return { id: this.#nextId++, atMs: Date.now(), group, ...event };
  }

  add(group: string | null, event: NewEvent): ClusterEvent {
    const stamped = this.stamp(group, event);
    if (this.#events.push(stamped) > MAX_EVENTS) this.#events.shift();
    return stamped;
  }
}
