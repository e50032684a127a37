import { equalBytes } from '../../common/bytes.js';
import { toError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Clock } from '../../common/runtime.js';
import { decodeIdentityClaim, encodeIdentityClaim } from '../../proto/convert/identity-claim.js';
import { allPeers } from '../../protocol/configuration.js';
import { ServerNotReadyException } from '../../protocol/exceptions.js';
import { type IdentityClaim, Refusal } from '../../protocol/identity.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type {
  Admission,
  AdmissionSink,
  ReplyCheck,
  RequestCheck,
} from '../../rpc/ratis/server/identity-check.js';
import type { EngineView, GroupIdentity } from './group-identity.js';
import { PeerProbe, type PeerProbeDependencies } from './peer-probe.js';
import { type Party, Refusals } from './refusals.js';
import { type Verdict, verdictOn } from './verdict.js';

export interface IdentityGuardDependencies extends PeerProbeDependencies {
  readonly engine: EngineView;
  readonly logger: Logger;
  readonly clock: Clock;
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
  readonly #engine: EngineView;
  readonly #probe: PeerProbe;
  readonly #refusals: Refusals;
  readonly #claims = new Map<RaftPeerId, { bytes: Uint8Array; claim: IdentityClaim }>();
  #held: Held[] = [];

  constructor(identity: GroupIdentity, deps: IdentityGuardDependencies) {
    this.#identity = identity;
    this.#engine = deps.engine;
    this.#probe = new PeerProbe(deps, () => this.#decideHeld());
    this.#refusals = new Refusals(deps.logger, deps.clock);
  }

  get claim(): Uint8Array {
    return this.#identity.claimBytes;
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
    else if (sender.isProbe) sink.refuse(this.claim);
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
      const refusal = isForeign ? Refusal.OTHER_HISTORY : claim.refusal;
      if (refusal !== Refusal.NONE) {
        return this.#refusals.refusedReply(refusal, this.#self(), { id: from, claim });
      }
      this.#refusals.accepted(from, claim);
    }
    if (acceptedInTerm !== undefined) this.#identity.onFollowerReply(acceptedInTerm, from, claim);
    return undefined;
  }

  /** Fails what is held; resolves when the identity is written no more. */
  close(): Promise<void> {
    this.#probe.close();
    for (const { sink } of this.#held.splice(0)) sink.onFailure(this.#notReady('closes'));
    return this.#identity.close();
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
    if (sender !== undefined) this.#refusals.accepted(request.from, sender);
    if (request.leaderTerm !== undefined) {
      const sharesLog = request.startsLog === true || this.#hasPosition(request);
      this.#identity.onLeaderRequest(request.leaderTerm, sender, sharesLog);
    }
    sink.proceed();
  }

  #refuse(refusal: Refusal, { request, sender, sink }: Held): void {
    const self = this.#self();
    this.#refusals.refusedRequest(refusal, { id: request.from, claim: sender }, self);
    sink.refuse(encodeIdentityClaim({ ...self.claim, refusal }));
  }

  #hasPosition({ position }: Admission): boolean {
    return position !== undefined && this.#engine.termAt(position.index) === position.term;
  }

  #parse(from: RaftPeerId, bytes: Uint8Array | undefined): IdentityClaim | undefined {
    if (bytes === undefined) return undefined;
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
