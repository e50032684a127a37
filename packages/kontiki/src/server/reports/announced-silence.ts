import { hasMajority } from '../../core/quorum.js';
import type { RaftEngine } from '../../core/types.js';
import { allPeers } from '../../protocol/configuration.js';
import type { RaftGroupId, RaftPeerId } from '../../protocol/ids.js';
import { type RaftPeer, RaftPeerRole } from '../../protocol/peer.js';
import type { ReplyCheck } from '../../rpc/ratis/server/identity-check.js';
import type { PeerStubs } from '../../rpc/ratis/server/peer-stubs.js';
import type { PendingCall } from '../../rpc/transport.js';

/** The longest silence. It is also how long a group waits for a machine that fails during one. */
export const SILENCE_MAX_MS = 120_000;
const PROBE_MS = 1000;
const CAUSES_MAX = 8;

/** What `AnnouncedSilence` uses of its division. */
export interface AnnouncedSilenceDependencies {
  readonly selfId: RaftPeerId;
  readonly groupId: RaftGroupId;
  readonly identity: ReplyCheck;
  readonly engine: Pick<
    RaftEngine,
    'commitIndex' | 'configuration' | 'currentTerm' | 'expectSilence' | 'leaderId' | 'role'
  >;
  stubsOf(peer: RaftPeer): Pick<PeerStubs, 'requestVote'> | undefined;
  nowMs(): number;
  submit(input: () => void): boolean;
}

/** Whether nothing listens at the address. A process whose event loop is blocked still does. */
function isRefused(error: unknown): boolean {
  let cause = error;
  for (let depth = 0; depth < CAUSES_MAX && cause instanceof Error; depth++) {
    if ((cause as NodeJS.ErrnoException).code === 'ECONNREFUSED') return true;
    cause = cause.cause;
  }
  return false;
}

/**
 * A migration blocks the event loop of the leader, and then those of its followers. The leader
 * announces that in its report, so that followers start no election and it does not step down. The
 * silence ends when a majority has applied the migration, or when the leader's process is gone.
 */
export class AnnouncedSilence {
  /** On the leader: when the silence began, or the first of those that have followed each other. */
  beganAtMs = 0;
  readonly #deps: AnnouncedSilenceDependencies;
  #term = -1;
  #serial = 0;
  #untilMs = Number.NEGATIVE_INFINITY;
  /** The last time at which this member was seen to be in a silence. */
  #seenAtMs = Number.NEGATIVE_INFINITY;
  /** On the leader, once its own work is done: the entry to wait for, and who has applied it. */
  #awaited: { readonly index: number; readonly doneIds: Set<RaftPeerId> } | undefined;
  #probe: PendingCall | undefined;
  #probeAtMs = 0;

  constructor(deps: AnnouncedSilenceDependencies) {
    this.#deps = deps;
  }

  /** For the leader's report. It is odd during a silence. */
  get serial(): number {
    return this.#term === this.#deps.engine.currentTerm ? this.#serial : 0;
  }

  /** Whether a pause of the process that has just ended was announced. */
  get excusesPause(): boolean {
    return this.#isOn || this.#deps.nowMs() - this.#seenAtMs < PROBE_MS;
  }

  /** On the leader; see `StateMachineServer.announceSilence`. */
  begin(): (awaitsFollowers: boolean) => void {
    const { engine, selfId } = this.#deps;
    const term = engine.currentTerm;
    const serial = this.serial + (this.serial % 2) + 1;
    // The followers may still be blocked by the work of the silence that this one continues.
    const wasOn = this.#isOn;
    if (!this.excusesPause) this.beganAtMs = this.#deps.nowMs();
    if (engine.role === RaftPeerRole.LEADER) this.#set(serial);
    return (awaitsFollowers) => {
      if (this.#term !== term || this.#serial !== serial) return;
      if (!awaitsFollowers && !wasOn) this.#set(serial + 1);
      else this.#awaited = { index: engine.commitIndex, doneIds: new Set([selfId]) };
    };
  }

  fromLeader(serial: number): void {
    // Heartbeats and entries use different streams, so reports can overtake each other.
    if (serial > this.serial) this.#set(serial);
    this.#probeAtMs = this.#deps.nowMs() + PROBE_MS;
  }

  /** A follower that does not report its applied index is not awaited. */
  fromFollower(peerId: RaftPeerId, appliedIndex = Number.POSITIVE_INFINITY): void {
    if (this.#awaited !== undefined && appliedIndex >= this.#awaited.index)
      this.#awaited.doneIds.add(peerId);
  }

  update(nowMs: number): void {
    if (!this.#isOn) return;
    const { engine } = this.#deps;
    this.#seenAtMs = nowMs;
    const doneIds = this.#awaited?.doneIds;
    if (engine.role !== RaftPeerRole.LEADER) {
      if (nowMs >= this.#untilMs) this.#set(this.#serial + 1);
      else if (nowMs >= this.#probeAtMs && this.#probe === undefined) this.#probeLeader(nowMs);
    } else if (doneIds !== undefined) {
      const isDone = hasMajority(engine.configuration, (id) => doneIds.has(id));
      if (isDone || nowMs >= this.#untilMs) this.#set(this.#serial + 1);
    }
  }

  close(): void {
    this.#probe?.cancel();
  }

  get #isOn(): boolean {
    return this.serial % 2 === 1;
  }

  #set(serial: number): void {
    const { engine, nowMs } = this.#deps;
    this.#term = engine.currentTerm;
    this.#serial = serial;
    this.#awaited = undefined;
    this.#untilMs = this.#isOn ? nowMs() + SILENCE_MAX_MS : Number.NEGATIVE_INFINITY;
    engine.expectSilence(this.#untilMs);
  }

  /** A pre-vote for the term 0 changes nothing at the leader. */
  #probeLeader(nowMs: number): void {
    const { engine, groupId, identity, selfId, submit } = this.#deps;
    const leader = allPeers(engine.configuration).find(({ id }) => id === engine.leaderId);
    const stubs = leader && this.#deps.stubsOf(leader);
    if (leader === undefined || stubs === undefined) return;
    this.#probeAtMs = nowMs + PROBE_MS;
    this.#probe = stubs.requestVote(
      { from: selfId, to: leader.id, groupId, identity },
      { candidateId: selfId, candidateTerm: 0, candidateLastEntry: undefined, preVote: true },
      (_reply, error) => {
        this.#probe = undefined;
        if (isRefused(error)) submit(() => this.#isOn && this.#set(this.#serial + 1));
      },
    );
  }
}
