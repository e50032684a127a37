import { stateMachineBodyOf } from '../../../proto/wire/index.js';
import { EntryKind } from '../../../proto/wire/types.js';
import type { CallId } from '../../../protocol/ids.js';
import type { TermIndex } from '../../../protocol/term-index.js';
import { crc32c } from '../../../storage/crc32c.js';
import type { RaftLog } from '../../../storage/types.js';
import { check } from './violation.js';

const TERMS = 1_000_000;
/** Shorter than the expiry time of the retry cache. */
const RETRY_MS = 50_000;

interface KnownEntry {
  readonly previousTerm: number | undefined;
  readonly checksum: number | undefined;
  readonly seenAt: string;
}

/** A committed entry, and the term in which it was committed. */
export interface CommittedEntry extends TermIndex {
  readonly inTerm: number;
}

/** A client's write, and when it was first seen to be committed. */
export interface CommittedWrite {
  readonly clientId: Uint8Array;
  readonly callId: CallId;
  readonly index: number;
  readonly atMs: number;
}

/** Identifies a call by client id and call id. */
export function callKey(clientId: Uint8Array, callId: CallId): string {
  return `${Buffer.from(clientId).toString('hex')} ${callId}`;
}

/** Every entry that any server of a group has ever had in its log. */
export class AgreedLog {
  readonly #known = new Map<number, KnownEntry>();
  readonly #committed = new Map<number, number>();
  /** The committed state machine entries, by index. */
  readonly #writes = new Map<number, CommittedWrite>();
  /** The committed client writes, by call key. */
  readonly #calls = new Map<string, CommittedWrite>();
  /** The last entry that any server knew to be committed. */
  last: CommittedEntry = { term: 0, index: -1, inTerm: 0 };

  /** Records that an entry was appended to a log (spec: I-5). */
  entered(server: string, log: RaftLog, index: number): void {
    const term = log.termAt(index);
    if (term === undefined) return;
    const stored = log.getCached(index)?.stored;
    const checksum = stored === undefined ? undefined : crc32c(stored);
    const previousTerm = log.termAt(index - 1);
    const key = index * TERMS + term;
    const known = this.#known.get(key);
    if (known === undefined) {
      this.#known.set(key, { previousTerm, checksum, seenAt: server });
      return;
    }
    const where = (): string => `entry (${term}, ${index}) of ${server} and of ${known.seenAt}`;
    const isSame = checksum === undefined || known.checksum === undefined;
    check(isSame || checksum === known.checksum, 'I-5', () => `${where()} differ`);
    const isKnown = previousTerm === undefined || known.previousTerm === undefined;
    check(isKnown || previousTerm === known.previousTerm, 'I-5', () => {
      return `before ${where()} are entries of terms ${previousTerm} and ${known.previousTerm}`;
    });
  }

  /** Records that a server's commit index has reached `to` (spec: I-7). */
  committed(
    server: string,
    log: RaftLog,
    range: readonly [number, number],
    { inTerm, nowMs }: { readonly inTerm: number; readonly nowMs: number },
  ): void {
    for (let index = range[0]; index <= range[1]; index++) {
      const term = log.termAt(index);
      if (term === undefined) continue;
      const known = this.#committed.get(index);
      if (known === undefined) {
        this.#committed.set(index, term);
        this.#noteCall(server, log, index, nowMs);
      } else {
        check(known === term, 'I-7', () => {
          return `${server} commits (${term}, ${index}), where (${known}, ${index}) was committed`;
        });
      }
      if (index > this.last.index) this.last = { term, index, inTerm };
    }
  }

  /** Index of the committed entry of a client's write. */
  indexOf(call: string): number | undefined {
    return this.#calls.get(call)?.index;
  }

  /** Every committed entry is applied, so a write must be committed only once (spec: I-17). */
  #noteCall(server: string, log: RaftLog, index: number, nowMs: number): void {
    const entry = log.getCached(index);
    if (entry?.kind !== EntryKind.STATE_MACHINE) return;
    const { clientId, callId } = stateMachineBodyOf(entry);
    const call = callKey(clientId, callId);
    const known = this.#calls.get(call);
    check(known === undefined || nowMs - known.atMs > RETRY_MS, 'I-17', () => {
      return `${server} commits a client's write at ${index}, which is at ${known?.index} already`;
    });
    const write = { clientId: Uint8Array.from(clientId), callId, index, atMs: nowMs };
    this.#calls.set(call, write);
    this.#writes.set(index, write);
  }

  /** The client's write that is committed at `index`, if it is one. */
  writeAt(index: number): CommittedWrite | undefined {
    return this.#writes.get(index);
  }

  /** Whether a committed state machine entry lies between these two indices. */
  hasWriteBetween(from: number, to: number): boolean {
    for (let index = from + 1; index < to; index++) if (this.#writes.has(index)) return true;
    return false;
  }

  /** The term of a committed entry, if any server has reported it. */
  committedTermAt(index: number): number | undefined {
    return this.#committed.get(index);
  }
}
