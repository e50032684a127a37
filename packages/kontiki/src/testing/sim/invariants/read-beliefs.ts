import type { RaftEngine } from '../../../core/types.js';
import type { RaftConfiguration } from '../../../protocol/configuration.js';
import type { CallId } from '../../../protocol/ids.js';
import type { DivisionInspection } from '../../../server/division/division-context.js';
import type { RemoteReadIndices } from '../../../server/read/remote-read-indices.js';
import { voterSets } from './leader-watch.js';
import { InvariantViolation } from './violation.js';

/** Global knowledge about the group that no single server has. */
export interface ReadTruth {
  /** The highest index that any server has committed. */
  committedIndex(): number;
  /** The highest index of a write that a client has a reply for. */
  acknowledgedIndex(): number;
  /** The machine that sent the message which is being delivered. */
  sender(): string | undefined;
}

/** A point in time: a sequence number among reads and requests, and the server's clock. */
interface Moment {
  readonly order: number;
  readonly atMs: number;
}

interface Read extends Moment {
  /** The index that the read must see. */
  readonly minIndex: number;
}

/** One appender's requests in flight, and its newest acknowledged request. */
interface Follower {
  readonly epoch: number;
  readonly term: number;
  readonly sent: Map<CallId, Moment>;
  confirmed: Moment | undefined;
}

/**
 * Checks each read index that the engine issues, for one incarnation of a server. The index must
 * cover everything committed when the read arrived, and a quorum must have replied to requests sent
 * after the read arrived, or within the lease before it. A follower's request in the leader's term
 * counts as that follower's reply.
 */
export class ReadBeliefs {
  readonly #id: string;
  readonly #life: DivisionInspection;
  readonly #truth: ReadTruth;
  readonly #reads = new Map<number, Read>();
  readonly #followers = new Map<string, Follower>();
  /**
   * The configuration before the engine's last input, which may release a read and then change it.
   */
  #before: RaftConfiguration;
  #order = 0;
  /** The read index requests that this server has sent. */
  #requests = 0;
  /** Thrown outside the server, which would otherwise treat it as its own failure. */
  #violation: InvariantViolation | undefined;

  constructor(id: string, life: DivisionInspection, truth: ReadTruth) {
    this.#id = id;
    this.#life = life;
    this.#truth = truth;
    this.#before = life.engine.configuration;
    this.#watchReads(life.engine);
    this.#watchRequests(life.engine);
  }

  /** Runs after each event. Throws InvariantViolation. */
  look(): void {
    if (this.#violation !== undefined) throw this.#violation;
  }

  /** Called when this server sends a read index request. */
  asked(): void {
    this.#requests++;
  }

  /** A follower asks for the index after the read arrives, and it covers what was committed. */
  watchFollowerReads(remote: Pick<RemoteReadIndices, 'ask'>): void {
    const ask = remote.ask.bind(remote);
    remote.ask = (request, callback) => {
      const minIndex = this.#minIndex();
      const requests = this.#requests;
      ask(request, (index, error) => {
        const { leaderId } = this.#life.engine;
        if (index !== undefined && leaderId !== this.#id && this.#requests === requests) {
          this.#fail('gives a follower read an index that it requested before the read arrived');
        }
        const isChecked = this.#life.config.engine.readHeartbeatCheckEnabled;
        if (isChecked && index !== undefined && index < minIndex) {
          this.#fail(`gives a follower read the index ${index}, which has to see ${minIndex}`);
        }
        callback(index, error);
      });
    };
  }

  /** The index that a read which arrives now must see. */
  #minIndex(): number {
    const isOfCommit = this.#life.config.readIndexType === 'COMMIT_INDEX';
    return isOfCommit ? this.#truth.committedIndex() : this.#truth.acknowledgedIndex();
  }

  #watchReads(engine: RaftEngine): void {
    const readIndex = engine.readIndex.bind(engine);
    engine.readIndex = (readId, atMs, baseIndex) => {
      const minIndex = this.#minIndex();
      this.#reads.set(readId, { order: this.#order++, atMs, minIndex });
      readIndex(readId, atMs, baseIndex);
    };
    const provenReadIndex = engine.provenReadIndex.bind(engine);
    engine.provenReadIndex = (followerId, term, baseIndex) => {
      const index = provenReadIndex(followerId, term, baseIndex);
      const isWitness = (id: string): boolean =>
        id === this.#id || (id === followerId && term === engine.currentTerm);
      const isQuorum = (ids: readonly string[]) => 2 * ids.filter(isWitness).length > ids.length;
      if (index !== undefined && !voterSets(engine.configuration).every(isQuorum)) {
        this.#fail(`skips the heartbeats for ${followerId} of term ${term}, which shows no quorum`);
      }
      return index;
    };
    const takeCommands = engine.takeCommands.bind(engine);
    engine.takeCommands = () => {
      const commands = takeCommands();
      if (this.#reads.size > 0) {
        for (const command of commands) {
          if (command.kind === 'readReady') this.#ready(command.readId, command.readIndex);
          else if (command.kind === 'readFailed') this.#reads.delete(command.readId);
        }
      }
      this.#before = engine.configuration;
      return commands;
    };
  }

  #watchRequests(engine: RaftEngine): void {
    const commitSend = engine.commitSend.bind(engine);
    engine.commitSend = (peerId, token, count, atMs) => {
      const header = commitSend(peerId, token, count, atMs);
      if (header === undefined) return undefined;
      const { epoch, term } = token;
      let follower = this.#followers.get(peerId);
      if (follower?.epoch !== epoch || follower.term !== term) {
        const confirmed = follower?.term === term ? follower.confirmed : undefined;
        follower = { epoch, term, sent: new Map(), confirmed };
        this.#followers.set(peerId, follower);
      }
      follower.sent.set(header.callId, { order: this.#order++, atMs });
      return header;
    };
    const onAppendReply = engine.onAppendReply.bind(engine);
    engine.onAppendReply = (peerId, epoch, reply, nowMs) => {
      const follower = this.#followers.get(peerId);
      if (follower?.epoch === epoch && reply.term <= follower.term) {
        const sent = follower.sent.get(reply.callId);
        follower.sent.delete(reply.callId);
        const isNewer = sent !== undefined && sent.order > (follower.confirmed?.order ?? -1);
        if (isNewer && this.#truth.sender() === peerId) follower.confirmed = sent;
      }
      onAppendReply(peerId, epoch, reply, nowMs);
    };
  }

  #ready(readId: number, readIndex: number): void {
    const read = this.#reads.get(readId);
    this.#reads.delete(readId);
    const { engine, config } = this.#life;
    // Without the heartbeat check a deposed leader may serve reads; the operator has accepted that.
    if (read === undefined || !config.engine.readHeartbeatCheckEnabled) return;
    if (!this.#isConfirmed(read, engine.configuration) && !this.#isConfirmed(read, this.#before)) {
      this.#fail('releases a read, and no quorum has confirmed its leadership for it');
    } else if (readIndex < read.minIndex) {
      this.#fail(`gives a read the index ${readIndex}, which has to see ${read.minIndex}`);
    }
  }

  #isConfirmed(read: Read, configuration: RaftConfiguration): boolean {
    const { leaderLeaseEnabled, rpcTimeoutMinMs } = this.#life.config.engine;
    const confirms = (id: string): boolean => {
      if (id === this.#id) return true;
      const sent = this.#followers.get(id)?.confirmed;
      if (sent === undefined) return false;
      if (sent.order > read.order) return true;
      return leaderLeaseEnabled && read.atMs - sent.atMs < rpcTimeoutMinMs;
    };
    return voterSets(configuration).every((ids) => 2 * ids.filter(confirms).length > ids.length);
  }

  #fail(what: string): void {
    this.#violation ??= new InvariantViolation('read beliefs', `${this.#id} ${what}`);
  }
}
