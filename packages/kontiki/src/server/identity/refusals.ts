import type { Logger } from '../../common/logger.js';
import { printable } from '../../common/printable.js';
import type { Clock } from '../../common/runtime.js';
import { SparseWarnings } from '../../common/sparse-warnings.js';
import type { RaftIOException } from '../../protocol/exceptions.js';
import { type IdentityClaim, Refusal } from '../../protocol/identity.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { otherGroupError } from '../../protocol/misrouting.js';

/** A server in a refused exchange. */
export interface Party {
  readonly id: RaftPeerId;
  readonly claim: IdentityClaim;
}

/** A refusal is reported until it has not recurred for so long; leaders retry every 5 seconds. */
const REPORTED_FOR_MS = 15_000;
const REPORTED_MAX = 32;

const nameOf = ({ id, claim }: Party) =>
  printable(claim.address === '' ? id : `${id} at ${claim.address}`);

const identityOf = ({ claim }: Party) =>
  claim.ballot === 0 ? 'no identity' : `identity ${claim.id}`;

/** Both ends say the same. */
function textOf(refusal: number, sender: Party, receiver: Party): string {
  const [from, to] = [nameOf(sender), nameOf(receiver)];
  if (refusal === Refusal.NOT_A_MEMBER) {
    return (
      `${from} is empty, and the group of ${to} (${identityOf(receiver)}) has no such member; ` +
      'if it is to join that group, add it with `kontiki member add`, else correct its --peers'
    );
  }
  if (refusal === Refusal.NOT_MY_PEERS) {
    return (
      `${to} was started with other peers than the group of ${from} has, and none of them ` +
      'answers as a member of that group; if it is to join that group, start it with the current ' +
      '--peers or with --join, else correct the address that leads to it'
    );
  }
  if (sender.claim.id === receiver.claim.id) {
    return (
      `${from} and ${to} have different histories of one group, as after a restore or a copy of ` +
      'some members; stop the one whose data you give up, move its storage directory away, and ' +
      'replace it'
    );
  }
  return (
    `${from} (${identityOf(sender)}) and ${to} (${identityOf(receiver)}) have different ` +
    'histories; correct the address if they are separate installations, else stop the one whose ' +
    'data you give up, move its storage directory away, and start it with --join'
  );
}

/** Logs the refusals between this member and others, and keeps the recent ones for tools. */
export class Refusals {
  readonly #clock: Clock;
  readonly #warnings: SparseWarnings;
  /** By the name of the other server, whose id alone may be that of a real member too. */
  readonly #recent = new Map<string, { readonly text: string; readonly atMs: number }>();

  constructor(logger: Logger, clock: Clock) {
    this.#clock = clock;
    this.#warnings = new SparseWarnings(logger, clock);
  }

  /** Notes for `MemberDiagnostics`. */
  get notes(): Record<string, string> {
    const sinceMs = this.#clock.nowMs() - REPORTED_FOR_MS;
    const recent = [...this.#recent].filter(([, { atMs }]) => atMs > sinceMs);
    return Object.fromEntries(recent.map(([name, { text }]) => [`refused.${name}`, text]));
  }

  refusedRequest(refusal: number, sender: Party, self: Party): void {
    this.#report('refused a request', refusal, sender, textOf(refusal, sender, self));
  }

  /** The error to fail the call with. */
  refusedReply(refusal: number, self: Party, receiver: Party): RaftIOException {
    const text = textOf(refusal, self, receiver);
    this.#report('a request was refused', refusal, receiver, text);
    return otherGroupError(text);
  }

  /** An exchange with this server succeeded. */
  accepted(id: RaftPeerId, claim: IdentityClaim): void {
    if (this.#recent.size > 0) this.#recent.delete(nameOf({ id, claim }));
  }

  #report(what: string, refusal: number, other: Party, text: string): void {
    const name = nameOf(other);
    this.#warnings.warn(`${what}: ${text}`, `${what} ${refusal} ${name}`);
    // A server that waits to be added is no split.
    if (refusal === Refusal.NOT_A_MEMBER) return;
    if (this.#recent.size >= REPORTED_MAX) this.#recent.clear();
    this.#recent.set(name, { text, atMs: this.#clock.nowMs() });
  }
}
