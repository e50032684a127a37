import type { RaftEngine } from '../../../core/types.js';
import { allPeers, type RaftConfiguration } from '../../../protocol/configuration.js';
import { check } from './violation.js';

/** Tracks which servers must leave the group, and which do (spec: I-15). */
export class Departures {
  #members: RaftConfiguration | undefined;
  /**
   * Servers that a committed configuration has ever excluded; a re-added one may learn of it late.
   */
  readonly #everRemoved = new Set<string>();
  /** Voters that were removed, and have not closed since. */
  readonly #leaving = new Set<string>();

  /** Checks whether a server has a newly committed configuration. */
  note({ configuration, commitIndex }: RaftEngine): void {
    const { index, old } = configuration;
    if (old !== undefined || index > commitIndex) return;
    if (index > (this.#members?.index ?? -2)) this.#changed(configuration);
  }

  #changed(configuration: RaftConfiguration): void {
    const before = this.#members;
    this.#members = configuration;
    const ids = new Set(allPeers(configuration).map(({ id }) => id));
    const removed = before === undefined ? [] : allPeers(before).filter(({ id }) => !ids.has(id));
    for (const { id } of removed) {
      this.#everRemoved.add(id);
      // A listener never requests votes, so it is never notified of its removal.
      if (before?.cur.voters.some((voter) => voter.id === id)) this.#leaving.add(id);
    }
    for (const id of ids) this.#leaving.delete(id);
  }

  /** Records that a server closed its division by itself. */
  left(id: string): void {
    this.#leaving.delete(id);
    const members = this.#members === undefined ? [] : allPeers(this.#members);
    const isMember = members.some((peer) => peer.id === id);
    check(!isMember || this.#everRemoved.has(id), 'I-15', () => {
      return `${id} leaves the group, but was never removed`;
    });
  }

  /** Whether a server was removed but has not closed its division yet. */
  isLeaving(id: string): boolean {
    return this.#leaving.has(id);
  }
}
