import { roleName } from '../../../protocol/peer.js';
import type { SimMember } from '../sim-member.js';

/** An event at one machine. */
export interface TimelineEntry {
  readonly atMs: number;
  readonly host: string;
  readonly kind: 'message' | 'state' | 'fault' | 'log';
  readonly text: string;
  /** For a message: its sender and the time it was sent. */
  readonly from?: string;
  readonly sentMs?: number;
}

/** The last `count` of the time-ordered entries, optionally only those up to a given time. */
export function lastEntries(
  entries: readonly TimelineEntry[],
  count: number,
  untilMs = Number.POSITIVE_INFINITY,
): readonly TimelineEntry[] {
  const later = entries.findIndex(({ atMs }) => atMs > untilMs);
  const end = later < 0 ? entries.length : later;
  return entries.slice(Math.max(0, end - count), end);
}

/** The parts of a server's state whose changes are recorded. */
function stateOf({ division }: SimMember): Readonly<Record<string, string | number>> {
  const life = division?.inspection;
  if (division === undefined || life === undefined) return {};
  const { engine, log } = life;
  return {
    role: roleName(engine.role),
    term: engine.currentTerm,
    vote: engine.votedFor ?? 'none',
    last: log.lastIndex,
    durable: engine.flushIndex,
    committed: engine.commitIndex,
    applied: division.appliedIndex,
  };
}

/** Records a human-readable account of a run, for debugging. */
export class Timeline {
  readonly entries: TimelineEntry[] = [];
  readonly #states = new Map<string, Readonly<Record<string, string | number>>>();

  add(entry: TimelineEntry): void {
    this.entries.push(entry);
  }

  /** Records the changes that an event made to a server. */
  look(member: SimMember, atMs: number): void {
    const before = this.#states.get(member.id) ?? {};
    const state = stateOf(member);
    const changes = Object.entries(state)
      .filter(([name, value]) => before[name] !== value)
      .map(([name, value]) => `${name} ${value}`);
    if (changes.length === 0) return;
    this.#states.set(member.id, state);
    this.add({ atMs, host: member.id, kind: 'state', text: changes.join(', ') });
  }

  /** Formats the last `count` entries as lines, optionally only those up to `untilMs`. */
  describe(count: number, untilMs?: number): string {
    return lastEntries(this.entries, count, untilMs)
      .map(({ atMs, host, kind, text, from, sentMs }) => {
        const time = atMs.toFixed(3).padStart(11);
        const way = sentMs === undefined ? '' : `from ${from} (sent ${sentMs.toFixed(3)}): `;
        const mark = { message: '<-', state: '  =', fault: ' !!', log: '  #' }[kind];
        return `${time} ${host.padEnd(8)} ${mark} ${way}${text}`;
      })
      .join('\n');
  }
}
