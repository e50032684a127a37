import { equalBytes } from '../../common/bytes.js';
import { toError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import { printable } from '../../common/printable.js';
import type { Clock } from '../../common/runtime.js';
import { decodeIdentityClaim, encodeIdentityClaim } from '../../proto/convert/identity-claim.js';
import { allPeers } from '../../protocol/configuration.js';
import { ServerNotReadyException } from '../../protocol/exceptions.js';
import { type IdentityClaim, Refusal } from '../../protocol/identity.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import type {
  Admission,
  AdmissionSink,
  ReplyCheck,
  RequestCheck,
} from '../../rpc/ratis/server/identity-check.js';
import type { EngineView, GroupIdentity } from './group-identity.js';
import { checkHistory, hasSameHead, proofOfFork } from './history-check.js';
import { OwnClaims } from './own-claims.js';
import type { OwnLineage } from './own-lineage.js';
import { PeerProbe, type PeerProbeDependencies } from './peer-probe.js';
import { type Party, Refusals } from './refusals.js';
import { type Verdict, verdictOn } from './verdict.js';

export interface IdentityGuardDependencies extends PeerProbeDependencies {
  readonly engine: EngineView;
  readonly logger: Logger;
  readonly clock: Clock;
  /** Stops the member for good, because its group has another history. */
  stop(reason: string): void;
  /** Resolves when the lineage, and the reason of a stop, are written no more. */
  written(): Promise<void>;
}

/** Requests that wait while the peers are asked. */
const HELD_MAX = 64;
/** Senders whose last claim is kept, so that it is not parsed for each message. */
const CLAIMS_KEPT = 256;

interface Held {
  readonly request: Admission;
  readonly sender: IdentityClaim;
  readonly sink: AdmissionSink;
}

/** Keeps the requests and replies of other histories from a division, before they change it. */
export class IdentityGuard implements RequestCheck, ReplyCheck {
  readonly #identity: GroupIdentity;
  readonly #lineage: OwnLineage;
  readonly #deps: IdentityGuardDependencies;
  readonly #ownClaims = new OwnClaims();
  readonly #engine: EngineView;
  readonly #probe: PeerProbe;
  readonly #refusals: Refusals;
  readonly #claims = new Map<RaftPeerId, { bytes: Uint8Array; claim: IdentityClaim }>();
  /** Peers whose last message had no claim. */
  readonly #withoutClaim = new Set<RaftPeerId>();
  #held: Held[] = [];

  constructor(identity: GroupIdentity, lineage: OwnLineage, deps: IdentityGuardDependencies) {
    this.#lineage = lineage;
    this.#deps = deps;
    this.#identity = identity;
    this.#engine = deps.engine;
    this.#probe = new PeerProbe(deps, () => this.#decideHeld());
    this.#refusals = new Refusals(deps.logger, deps.clock);
  }

  claimFor(peerId?: RaftPeerId): Uint8Array {
    const form = peerId !== undefined && !this.#needsLineage(peerId) ? 'short' : 'long';
    return this.#ownClaims.of(this.#identity.claim, this.#lineage.announced, form);
  }

  /** Undefined until the group has agreed on one. */
  get established(): string | undefined {
    return this.#identity.established;
  }

  /** The identity and the recent refusals, for `MemberDiagnostics`. */
  get notes(): Record<string, string> {
    const identity = this.established;
    return { ...(identity === undefined ? {} : { identity }), ...this.#refusals.notes };
  }

  /** To be called after the engine has moved. */
  update(): void {
    this.#identity.update();
    this.#lineage.update();
  }

  admit(request: Admission, sink: AdmissionSink): void {
    let sender: IdentityClaim | undefined;
    try {
      sender = this.#parse(request.from, request.claim);
    } catch (error) {
      sink.onFailure(toError(error));
      return;
    }
    if (sender === undefined) this.#accept(request, undefined, sink);
    else if (sender.isProbe) sink.refuse(this.claimFor());
    else this.#decide({ request, sender, sink }, true);
  }

  checkReply(
    from: RaftPeerId,
    bytes: Uint8Array | undefined,
    acceptedInTerm?: number,
  ): Error | undefined {
    let claim: IdentityClaim | undefined;
    try {
      claim = this.#parse(from, bytes);
    } catch (error) {
      return toError(error);
    }
    if (claim !== undefined) {
      // The identity may have been established here since the request left.
      const isForeign = claim.isEstablished && claim.id !== (this.established ?? claim.id);
      const isForked = claim.lineage && proofOfFork(this.#lineage, claim.lineage) !== undefined;
      const isOther = isForeign || (isForked && claim.refusal === Refusal.NONE);
      const refusal = isOther ? Refusal.OTHER_HISTORY : claim.refusal;
      if (refusal !== Refusal.NONE) {
        return this.#refusals.refusedReply(refusal, this.#self(), { id: from, claim });
      }
      this.#refusals.accepted(from, claim);
    }
    if (acceptedInTerm !== undefined) this.#identity.onFollowerReply(acceptedInTerm, from, claim);
    return undefined;
  }

  /** Fails what is held; resolves when the identity is written no more. */
  async close(): Promise<void> {
    this.#probe.close();
    for (const { sink } of this.#held.splice(0)) sink.onFailure(this.#notReady('closes'));
    this.#lineage.close();
    await Promise.all([this.#identity.close(), this.#deps.written()]);
  }

  /** Whether a peer can use the whole lineage, and its log may end in another leadership. */
  #needsLineage(peerId: RaftPeerId): boolean {
    if (this.#withoutClaim.has(peerId)) return false;
    const known = this.#claims.get(peerId)?.claim;
    if (known === undefined || this.#engine.role === RaftPeerRole.CANDIDATE) return true;
    return known.lineage !== undefined && !hasSameHead(this.#lineage, known.lineage);
  }

  #decide(held: Held, mayAsk: boolean): void {
    const { request, sender, sink } = held;
    const verdict = this.#verdictOn(request, sender);
    const isOpen = () => verdict === 'ask-peers' && !this.#probe.vouchesFor(sender.id);
    if (mayAsk && isOpen()) this.#probe.start(this.#identity.claim);
    if (verdict === Refusal.NONE) this.#accept(request, sender, sink);
    else if (verdict !== 'ask-peers') this.#refuse(verdict, held);
    else if (!isOpen()) this.#accept(request, sender, sink);
    else if (!this.#probe.isAsking) this.#refuse(Refusal.NOT_MY_PEERS, held);
    else if (this.#held.length < HELD_MAX) this.#held.push(held);
    else sink.onFailure(this.#notReady('is asking its peers which group it belongs to'));
  }

  #decideHeld(): void {
    for (const held of this.#held.splice(0)) this.#decide(held, false);
  }

  #verdictOn(request: Admission, sender: IdentityClaim): Verdict {
    const own = this.#identity.claim;
    // Every message of a healthy group ends here, without the work below.
    if (own.id === sender.id) return Refusal.NONE;
    const engine = this.#engine;
    const listed = allPeers(engine.configuration).find(({ id }) => id === request.from);
    return verdictOn(own, sender, {
      isListed: listed?.address.toLowerCase() === sender.address.toLowerCase(),
      hasPosition: this.#hasPosition(request),
      committedFirstTerm: engine.commitIndex >= 0 ? engine.termAt(0) : undefined,
    });
  }

  #accept(request: Admission, sender: IdentityClaim | undefined, sink: AdmissionSink): void {
    if (!this.#sharesHistory(request, sender, sink)) return;
    if (sender !== undefined) this.#refusals.accepted(request.from, sender);
    if (request.leaderTerm !== undefined) {
      if (request.leaderTerm >= this.#engine.currentTerm) this.#lineage.learn(sender?.lineage);
      const sharesLog = request.startsLog === true || this.#hasPosition(request);
      this.#identity.onLeaderRequest(request.leaderTerm, sender, sharesLog);
    }
    sink.proceed();
  }

  /** Replies to the request if the sender's log contradicts this one. */
  #sharesHistory(
    request: Admission,
    sender: IdentityClaim | undefined,
    sink: AdmissionSink,
  ): boolean {
    const verdict = checkHistory(this.#lineage, this.#engine.currentTerm, request, sender?.lineage);
    if (verdict.kind === 'compatible') return true;
    const from = printable(request.from);
    if (verdict.kind === 'lacks-committed') {
      sink.onFailure(this.#notReady(`has committed entries that the log of ${from} contradicts`));
      return false;
    }
    if (sender === undefined) sink.onFailure(this.#notReady(`has another history than ${from}`));
    else this.#refuse(Refusal.OTHER_HISTORY, { request, sender, sink });
    if (verdict.isInForce && this.#yieldsTo(request, sender)) {
      const leader = `its leader ${from} (term ${request.leaderTerm})`;
      this.#deps.stop(`compared with the log of ${leader}, ${verdict.proof}`);
    }
    return false;
  }

  /**
   * Whether a leader of another history speaks for this member's group. It does not while the
   * member has a leader of its own history: the sender may be a clone, or have missed a restore.
   */
  #yieldsTo({ from, leaderTerm }: Admission, sender: IdentityClaim | undefined): boolean {
    const own = this.#identity.claim;
    // It has founded another group.
    if (sender !== undefined && sender.foundedTerm > 0 && own.id !== sender.id) return false;
    const { leaderId, currentTerm } = this.#engine;
    if (leaderId === undefined) return true;
    // An earlier request of the same leader was accepted, because it proved nothing.
    return (
      leaderId === from && currentTerm === leaderTerm && this.#lineage.head?.term !== leaderTerm
    );
  }

  #refuse(refusal: Refusal, { request, sender, sink }: Held): void {
    const self = this.#self();
    this.#refusals.refusedRequest(refusal, { id: request.from, claim: sender }, self);
    sink.refuse(encodeIdentityClaim({ ...self.claim, refusal, lineage: this.#lineage.current }));
  }

  #hasPosition({ position }: Admission): boolean {
    return position !== undefined && this.#engine.termAt(position.index) === position.term;
  }

  #parse(from: RaftPeerId, bytes: Uint8Array | undefined): IdentityClaim | undefined {
    if (bytes === undefined) {
      if (this.#withoutClaim.size >= CLAIMS_KEPT) this.#withoutClaim.clear();
      this.#withoutClaim.add(from);
      return undefined;
    }
    if (this.#withoutClaim.size > 0) this.#withoutClaim.delete(from);
    const known = this.#claims.get(from);
    if (known !== undefined && equalBytes(known.bytes, bytes)) return known.claim;
    const claim = decodeIdentityClaim(bytes);
    if (this.#claims.size >= CLAIMS_KEPT) this.#claims.clear();
    // A copy: the bytes are a view on a message that may be large.
    this.#claims.set(from, { bytes: Uint8Array.from(bytes), claim });
    return claim;
  }

  #self(): Party {
    return { id: this.#engine.selfId, claim: this.#identity.claim };
  }

  #notReady(why: string): ServerNotReadyException {
    return new ServerNotReadyException(`${this.#engine.selfId} ${why}`);
  }
}
