import { createHash } from 'node:crypto';
import { type IdentityClaim, Refusal } from '../../protocol/identity.js';
import type { RaftPeer } from '../../protocol/peer.js';

/** What the receiver of a request knows besides the two claims. */
export interface Evidence {
  /** Its configuration has the sender, at the address that the sender claims. */
  readonly isListed: boolean;
  /** Its log or snapshot has the position that the request names. */
  readonly hasPosition: boolean;
  /** Term of its first entry, if that is committed and not purged. */
  readonly committedFirstTerm: number | undefined;
}

/** `ask-peers`: accept only if one of the receiver's own peers belongs to the sender's group. */
export type Verdict =
  | typeof Refusal.NONE
  | typeof Refusal.OTHER_HISTORY
  | typeof Refusal.NOT_A_MEMBER
  | 'ask-peers';

/**
 * Decides whether a member takes a request. Within one group it refuses only senders that cannot
 * commit anything: those whose first entry has lost against another, and empty ones.
 */
export function verdictOn(own: IdentityClaim, sender: IdentityClaim, evidence: Evidence): Verdict {
  if (own.id === sender.id) return Refusal.NONE;
  if (own.isEstablished && sender.isEstablished) return Refusal.OTHER_HISTORY;
  const isBound = own.isEstablished || own.isRooted;
  const isExpected = evidence.isListed || (own.founders !== '' && own.founders === sender.founders);
  if (sender.isEmpty && isBound) return isExpected ? Refusal.NONE : Refusal.NOT_A_MEMBER;
  if (sender.foundedTerm > 0 && (isBound || hasOtherOrigin(own, sender, evidence))) {
    return Refusal.OTHER_HISTORY;
  }
  // The sender has missed the identity, under a leader that has none. It learns it from the reply.
  if (own.isEstablished) return Refusal.NONE;
  // Entries without an identity: nothing says whose they are.
  if (!own.isEmpty && own.ballot === 0) return Refusal.NONE;
  return isExpected ? Refusal.NONE : 'ask-peers';
}

/** Whether the logs show that a sender whose identity began with its log is of another group. */
function hasOtherOrigin(own: IdentityClaim, sender: IdentityClaim, evidence: Evidence): boolean {
  const { committedFirstTerm = sender.foundedTerm, hasPosition } = evidence;
  if (committedFirstTerm !== sender.foundedTerm) return true;
  // In one group a term has one leader, and logs that share a position share their first entry.
  return own.foundedTerm > 0 && (own.foundedTerm === sender.foundedTerm || hasPosition);
}

/** SHA-256 of `salt` and of the ids and addresses of the peers in any order, in hexadecimal. */
export function digestOf(peers: readonly RaftPeer[], salt = ''): string {
  const names = peers.map(({ id, address }) => `${id}|${address.toLowerCase()}`).sort();
  return createHash('sha256')
    .update([salt, ...names].join('\n'))
    .digest('hex');
}
