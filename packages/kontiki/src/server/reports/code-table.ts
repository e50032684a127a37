import { createHash } from 'node:crypto';
import type { RaftPeerId } from '../../protocol/ids.js';
import { type MemberCode, nextSerial } from '../../protocol/member-report.js';
import type { CodeInfo } from '../../statemachine/types.js';

const textOf = ({ label, features }: MemberCode): string => JSON.stringify([label, features]);

/** The texts break a tie, so that all members keep the same one of two entries. */
function isLater(one: MemberCode, other: MemberCode): boolean {
  return one.serial === other.serial ? textOf(one) > textOf(other) : one.serial > other.serial;
}

/**
 * What each member's code can apply, as far as this member knows. Members merge their tables, and
 * the entry with the higher serial wins. A member that meets a wrong entry about itself, on its
 * disk or from a peer, replaces it with a higher serial. So the latest report prevails, also when
 * its member is down and the leader has changed.
 */
export class CodeTable {
  /** Equal for equal tables. */
  hash = '';
  entries: MemberCode[] = [];
  /** The other members. */
  peers: ReadonlyMap<RaftPeerId, CodeInfo | undefined> = new Map();
  #own: MemberCode;

  constructor(selfId: RaftPeerId, own: CodeInfo | undefined) {
    const features = [...(own?.features ?? [])].sort();
    this.#own = { memberId: selfId, serial: 0, label: own?.label ?? '', features };
  }

  /** Takes the later entries, and forgets those of servers that are no `members`. */
  merge(entries: readonly MemberCode[], members: readonly RaftPeerId[]): void {
    const selfId = this.#own.memberId;
    const byId = new Map([[selfId, this.#own]]);
    for (const entry of [...this.entries, ...entries]) {
      const { memberId, serial } = entry;
      const known = byId.get(memberId);
      if (memberId === selfId) {
        const next = textOf(entry) === textOf(this.#own) ? serial : nextSerial(serial);
        this.#own = { ...this.#own, serial: Math.max(this.#own.serial, next) };
        byId.set(selfId, this.#own);
      } else if (members.includes(memberId) && (known === undefined || isLater(entry, known))) {
        byId.set(memberId, entry);
      }
    }
    this.entries = [...byId.values()].sort((a, b) => (a.memberId < b.memberId ? -1 : 1));
    const lines = this.entries.map((one) => `${one.memberId} ${one.serial} ${textOf(one)}`);
    this.hash = createHash('sha256').update(lines.join('\n')).digest('base64').slice(0, 16);
    const others = members.filter((id) => id !== selfId);
    this.peers = new Map(others.map((id) => [id, infoOf(byId.get(id))]));
  }

  /** The entry for a member that has gone back to a release without reports, if that is news. */
  retraction(memberId: RaftPeerId): MemberCode | undefined {
    if (this.peers.get(memberId) === undefined) return undefined;
    const serial = this.entries.find((entry) => entry.memberId === memberId)?.serial ?? 0;
    return { memberId, serial: nextSerial(serial), label: '', features: [] };
  }
}

function infoOf(entry: MemberCode | undefined): CodeInfo | undefined {
  if (entry === undefined || entry.label === '') return undefined;
  return { label: entry.label, features: new Set(entry.features) };
}
