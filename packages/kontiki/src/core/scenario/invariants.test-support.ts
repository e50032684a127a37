import { AppendResult } from '../../proto/wire/types.js';
import type { PeerSet, RaftConfiguration } from '../../protocol/configuration.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import type { EngineCommand } from '../commands.js';
import { leaseLengthMs } from '../lease.js';
import { TEST_CONFIG } from './config.test-support.js';
import type { MetadataWrite, SimEntry } from './disk.test-support.js';
import type { Message, VoteMessage } from './messages.test-support.js';
import type { SimNode } from './node.test-support.js';

/** The maximum lease duration, allowing for clock drift. */
const LEASE_MS = leaseLengthMs({ ...TEST_CONFIG, leaderLeaseTimeoutRatio: 1 });

function check(holds: boolean, message: string): void {
  if (!holds) throw new Error(`invariant broken: ${message}`);
}

/**
 * Watches a cluster of engines for the invariants of the specification (spec: consensus 10).
 * History survives restarts.
 */
export class Invariants {
  readonly #nodes: ReadonlyMap<string, SimNode>;
  readonly #leaders = new Map<number, string>();
  #lastLeaderTerm = 0;
  readonly #votes = new Map<string, string>();
  readonly #persistedTerms = new Map<string, number>();
  readonly #commits = new Map<string, number>();
  /** The term in which each server was leader after its last input. */
  readonly #leaderTerms = new Map<string, number>();
  readonly #configurations = new Map<string, RaftConfiguration>();
  /** The leader that each server heard last, and when. */
  readonly #heard = new Map<string, { readonly leader: SimNode; readonly atMs: number }>();
  /** When each server restarted that may have been part of a lease before. */
  readonly #restartsMs = new Map<string, number>();
  /** The vote requests that must be refused because they arrived too soon after a restart. */
  readonly #earlyVotes = new Set<string>();
  /** Greatest index committed anywhere when a read was registered. */
  readonly #reads = new Map<number, number>();
  /** What is committed anywhere, by index. */
  readonly committed: SimEntry[] = [];
  /** The term in which each entry was committed. */
  readonly #committedIn: number[] = [];

  constructor(nodes: ReadonlyMap<string, SimNode>) {
    this.#nodes = nodes;
  }

  /** Called before the command is executed. */
  onCommand(node: SimNode, command: EngineCommand): void {
    const { engine, id } = node;
    if (command.kind === 'roleChanged' && command.role === RaftPeerRole.LEADER) {
      const known = this.#leaders.get(command.term) ?? id;
      check(known === id, `I-1: ${known} and ${id} lead in term ${command.term}`);
      this.#leaders.set(command.term, id);
      this.#lastLeaderTerm = Math.max(this.#lastLeaderTerm, command.term);
      this.#checkComplete(node);
    } else if (command.kind === 'appendEntries' && command.truncateFrom !== undefined) {
      check(engine.role !== RaftPeerRole.LEADER, `I-4: leader ${id} truncates`);
      const cut = command.truncateFrom;
      check(cut > engine.commitIndex, `I-7: ${id} truncates ${cut}, which is committed`);
    } else if (command.kind === 'readReady') {
      const needed = this.#reads.get(command.readId) ?? -1;
      check(command.readIndex >= needed, `I-19: a stale read at ${command.readIndex} < ${needed}`);
    } else if (command.kind === 'appendOwn') {
      check(command.header.term === engine.currentTerm, 'I-4: an own entry of another term');
      const { configuration } = command.header;
      const before = this.#configurations.get(id);
      const isEnd = before?.old !== undefined && configuration?.old === undefined;
      check(
        configuration === undefined || !isEnd || engine.commitIndex >= before.index,
        `I-13: ${id} ends a change of the members that is not committed`,
      );
    }
  }

  /** A read is about to be registered. */
  onRead(readId: number): void {
    this.#reads.set(readId, this.committed.length - 1);
  }

  /** Called when a server with leases has restarted. In term 0 it never replied to a leader. */
  onRestarted({ id, disk }: SimNode, atMs: number): void {
    if (disk.term > 0) this.#restartsMs.set(id, atMs);
  }

  /**
   * Called before a server receives a vote request. A lease may rely on a reply from before its
   * restart, so until that lease has expired it supports only a transfer target or the leader that
   * it follows, unless it is leader itself (spec: I-21, H-25).
   */
  onVoteRequest({ id, engine }: SimNode, message: VoteMessage, atMs: number): void {
    const { from, incarnation, electionId, request } = message;
    if (request.isTransferTarget === true || from === engine.leaderId) return;
    if (engine.role === RaftPeerRole.LEADER) return;
    const sinceMs = atMs - (this.#restartsMs.get(id) ?? Number.NEGATIVE_INFINITY);
    if (sinceMs < LEASE_MS) this.#earlyVotes.add(`${id} ${from} ${incarnation} ${electionId}`);
  }

  /** Called when a server has received a message. */
  onReceived(node: SimNode, message: Message, atMs: number): void {
    if (message.kind !== 'append' || node.engine.leaderId !== message.from) return;
    const leader = this.#nodes.get(message.from);
    if (leader !== undefined) this.#heard.set(node.id, { leader, atMs });
  }

  /** A voter that a lease relies on must not help elect another leader (spec: I-21, H-25). */
  #checkStickiness(id: string, { term, votedFor }: MetadataWrite, nowMs: number): void {
    const { leader, atMs = 0 } = this.#heard.get(id) ?? {};
    if (leader === undefined || nowMs - atMs >= LEASE_MS || votedFor === leader.id) return;
    check(
      term <= leader.engine.currentTerm || !leader.hasLease(),
      `I-21: ${id} votes for ${votedFor}; ${leader.id} has a lease, and counts on it`,
    );
  }

  /** Term and vote are durable (spec: I-2). */
  onPersisted({ id }: SimNode, write: MetadataWrite, nowMs: number): void {
    const { term, votedFor } = write;
    check(term >= (this.#persistedTerms.get(id) ?? 0), `I-2: the term of ${id} fell`);
    this.#persistedTerms.set(id, term);
    const key = `${id}@${term}`;
    const vote = this.#votes.get(key) ?? votedFor;
    check(vote === votedFor, `I-2: ${key} voted for ${vote} and ${votedFor}`);
    if (vote === undefined) return;
    this.#votes.set(key, vote);
    if (vote !== id) this.#checkStickiness(id, write, nowMs);
  }

  /** Called when a message is sent (spec: I-3). */
  onSend(message: Message): void {
    const sender = this.#nodes.get(message.from) as SimNode;
    const { disk } = sender;
    if (message.kind === 'vote' && !message.request.preVote) {
      const { candidateTerm, candidateId } = message.request;
      const durable = disk.term === candidateTerm && disk.votedFor === candidateId;
      check(durable, `I-3: ${message.from} asks before its own vote is durable`);
    } else if (message.kind === 'voteReply' && message.reply?.granted === true) {
      check(disk.term >= message.reply.term - 1, 'I-3: a vote of a term that is not durable');
      const { from, to, incarnation, electionId } = message;
      check(
        !this.#earlyVotes.has(`${from} ${to} ${incarnation} ${electionId}`),
        `I-21: ${from} supports ${to} while a lease from before its restart may be valid`,
      );
    } else if (message.kind === 'append') {
      check(disk.term >= message.request.leaderTerm, 'I-3: a leader whose term is not durable');
    } else if (message.kind === 'appendReply' && typeof message.reply !== 'string') {
      const { reply } = message;
      if (message.isHeartbeat || reply.result !== AppendResult.SUCCESS) return;
      check(reply.matchIndex < disk.durable.length, `I-3: ${message.from} promises too much`);
    }
  }

  /** After each input of a node. */
  afterInput(node: SimNode): void {
    if (!node.up || node.closed) {
      this.#leaderTerms.delete(node.id);
      return;
    }
    const { engine, id, disk } = node;
    const { commitIndex, appliedIndex, flushIndex, lastIndex } = engine;
    check(appliedIndex <= commitIndex, `I-8: ${id} applied beyond its commit index`);
    check(commitIndex <= flushIndex && flushIndex <= lastIndex, `I-8: indices of ${id}`);
    check(lastIndex === disk.log.length - 1, `${id}: the engine's log is not the disk's`);
    const key = `${id}#${node.incarnation}`;
    const before = this.#commits.get(key) ?? -1;
    check(commitIndex >= before, `I-8: commit index of ${id} fell`);
    if (commitIndex > before) this.#commit(node, before + 1);
    this.#commits.set(key, commitIndex);
    const leads = engine.role === RaftPeerRole.LEADER;
    if (leads) this.#checkRecords(node);
    this.#configurations.set(id, engine.configuration);
    this.#leaderTerms.set(id, leads ? engine.currentTerm : -1);
  }

  /**
   * At all times, a leader with a lease knows every committed entry, and no other leader has been
   * elected that could commit more.
   */
  checkLeases(): void {
    const holders = [...this.#nodes.values()].filter((node) => node.hasLease());
    check(holders.length < 2, `I-21: ${holders.map(({ id }) => id).join(' and ')} have leases`);
    for (const { id, engine } of holders) {
      check(
        engine.currentTerm >= this.#lastLeaderTerm,
        `I-21: ${id} has a lease, and term ${this.#lastLeaderTerm} has a leader, too`,
      );
      const last = this.committed.length - 1;
      check(engine.commitIndex >= last, `I-19: ${id} has a lease and does not know of ${last}`);
    }
  }

  #commit(node: SimNode, from: number): void {
    const { engine, disk, id } = node;
    for (let i = from; i <= engine.commitIndex; i++) {
      const entry = disk.log[i] as SimEntry;
      const known = this.committed[i];
      if (known === undefined) {
        this.committed[i] = entry;
        this.#committedIn[i] = engine.currentTerm;
        continue;
      }
      const same = known.term === entry.term && known.payload === entry.payload;
      check(same, `I-7: ${id} commits another entry ${i}`);
    }
    if (this.#leaderTerms.get(id) === engine.currentTerm) this.#checkCommitRule(node);
  }

  /**
   * The entry is of the leader's term, and durable on a majority of each side (spec: I-9, I-14).
   */
  #checkCommitRule(node: SimNode): void {
    const { engine, disk, id } = node;
    const last = disk.log[engine.commitIndex] as SimEntry;
    check(last.term === engine.currentTerm, `I-9: ${id} commits an entry of an older term`);
    // Use the configuration from before the input: a joint one that it commits has already been
    // replaced.
    const { cur, old } = this.#configurations.get(id) ?? engine.configuration;
    const holds = (side: PeerSet): boolean => {
      const having = side.voters.filter(({ id: voter }) => {
        const entry = this.#nodes.get(voter)?.disk.durable[last.index];
        return entry?.term === last.term;
      });
      return 2 * having.length > side.voters.length;
    };
    check(holds(cur) && (old === undefined || holds(old)), `I-9: ${id} commits ${last.index}`);
  }

  #checkComplete(node: SimNode): void {
    const { disk, engine, id } = node;
    this.committed.forEach((entry, index) => {
      // Votes may come so late that another term has its leader already.
      if ((this.#committedIn[index] ?? 0) > engine.currentTerm) return;
      const own = disk.log[index];
      const same = own?.term === entry.term && own.payload === entry.payload;
      check(same, `I-6: leader ${id} of term ${engine.currentTerm} lacks entry ${index}`);
    });
  }

  #checkRecords(node: SimNode): void {
    for (const { peerId, matchIndex, nextIndex } of node.engine.followers(
      node.engine.roleSinceMs,
    )) {
      check(nextIndex >= 0 && nextIndex <= node.disk.log.length, `next index of ${peerId}`);
      // A server that follows a later leader may have truncated what it acknowledged to this one.
      const peer = this.#nodes.get(peerId);
      if (matchIndex < 0 || (peer?.engine.currentTerm ?? 0) > node.engine.currentTerm) continue;
      check(nextIndex > matchIndex, `I-10: next index of ${peerId} is behind its match index`);
      const theirs = peer?.disk.durable[matchIndex];
      const ours = node.disk.log[matchIndex];
      check(theirs?.term === ours?.term, `I-10: ${peerId} does not hold ${matchIndex}`);
    }
  }
}
