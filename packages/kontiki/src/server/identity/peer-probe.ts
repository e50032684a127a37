import { decodeIdentityClaim, encodeIdentityClaim } from '../../proto/convert/identity-claim.js';
import { allPeers } from '../../protocol/configuration.js';
import type { IdentityClaim } from '../../protocol/identity.js';
import type { RaftGroupId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { ReplyCheck } from '../../rpc/ratis/server/identity-check.js';
import type { PeerStubs } from '../../rpc/ratis/server/peer-stubs.js';
import type { PendingCall } from '../../rpc/transport.js';
import type { EngineView } from './group-identity.js';

export interface PeerProbeDependencies {
  readonly groupId: RaftGroupId;
  readonly engine: Pick<EngineView, 'selfId' | 'configuration'>;
  stubsOf(peer: RaftPeer): Pick<PeerStubs, 'requestVote'> | undefined;
  nowMs(): number;
}

/** Peers are asked at most this often. */
const INTERVAL_MS = 1_000;

/**
 * Asks the peers of a member that has no identity yet which group they belong to. That tells a
 * foreign leader from one whose address is spelled differently, or that joined later.
 */
export class PeerProbe {
  readonly #deps: PeerProbeDependencies;
  readonly #onAnswer: () => void;
  readonly #calls = new Set<PendingCall>();
  /** Identities that peers answered with. */
  readonly #ids = new Set<string>();
  /** A peer does not know identities, or there is no peer: nothing speaks against any sender. */
  #acceptsAll = false;
  #startedAtMs = Number.NEGATIVE_INFINITY;

  /** `onAnswer` is called whenever a peer has answered or failed. */
  constructor(deps: PeerProbeDependencies, onAnswer: () => void) {
    this.#deps = deps;
    this.#onAnswer = onAnswer;
  }

  get isAsking(): boolean {
    return this.#calls.size > 0;
  }

  vouchesFor(id: string): boolean {
    return this.#acceptsAll || this.#ids.has(id);
  }

  /** Asks all peers, unless that was done just now. */
  start(own: IdentityClaim): void {
    const { engine, groupId, nowMs } = this.#deps;
    if (this.isAsking || nowMs() - this.#startedAtMs < INTERVAL_MS) return;
    this.#startedAtMs = nowMs();
    this.#ids.clear();
    const identity: ReplyCheck = {
      claimFor: () => encodeIdentityClaim({ ...own, isProbe: true }),
      checkReply: (_from, claim) => {
        if (claim === undefined) this.#acceptsAll = true;
        else this.#ids.add(decodeIdentityClaim(claim).id);
        return undefined;
      },
    };
    const from = engine.selfId;
    // A pre-vote is the one request that changes nothing at a server that does not know probes.
    const request = {
      candidateId: from,
      candidateTerm: 0,
      candidateLastEntry: undefined,
      preVote: true,
    };
    for (const peer of allPeers(engine.configuration)) {
      const stubs = peer.id === from ? undefined : this.#deps.stubsOf(peer);
      if (stubs === undefined) continue;
      const call = stubs.requestVote({ from, to: peer.id, groupId, identity }, request, () => {
        if (this.#calls.delete(call)) this.#onAnswer();
      });
      this.#calls.add(call);
    }
    if (!this.isAsking) this.#acceptsAll = true;
  }

  close(): void {
    const calls = [...this.#calls];
    this.#calls.clear();
    for (const call of calls) call.cancel();
  }
}
