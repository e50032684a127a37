import { isDeepStrictEqual } from 'node:util';
import { RaftClient } from '../../../client/index.js';
import { messageOf } from '../../../common/errors.js';
import type { SeededRandom } from '../../../common/seeded-random.js';
import {
  NotLeaderException,
  ReadException,
  ReadIndexException,
  StateMachineException,
  StreamException,
} from '../../../protocol/exceptions.js';
import { RaftPeerRole } from '../../../protocol/peer.js';
import { type RaftClientReply, ReplicationLevel } from '../../../protocol/requests.js';
import { type RetryRecord, readRecord } from '../../../server/retry-cache/retry-record-format.js';
import type { SimCluster } from '../sim-cluster.js';
import type { SimMember } from '../sim-member.js';
import type { Workload } from '../workload.js';
import { check } from './violation.js';

/** Longer than any call takes when nothing is wrong. */
const CALL_TIMEOUT_US = 10_000_000;
/** The maximum number of draws to get a read or a write; some workloads lack one of the two. */
const DRAWS = 1_000;
/** The number of queries used to compare the members' states. */
const QUERY_COUNT = 20;
const LEVELS = Object.values(ReplicationLevel);

/** Checks the liveness and agreement of a group after all faults have ended. */
export class RecoveredGroup {
  readonly #cluster: SimCluster;
  readonly #workload: Workload<unknown, unknown, unknown>;
  readonly #random: SeededRandom;

  constructor(cluster: SimCluster, workload: Workload<unknown, unknown, unknown>) {
    this.#cluster = cluster;
    this.#workload = workload;
    this.#random = cluster.world.random('questions');
  }

  /**
   * Whether a voter with the highest priority is leader and all listeners have caught up (spec:
   * I-22).
   */
  get isInOrder(): boolean {
    const { leader } = this.#cluster;
    const division = leader?.division;
    if (division?.isLeaderReady !== true || division.configuration === undefined) return false;
    const { voters, listeners } = division.configuration.cur;
    const own = voters.find(({ id }) => id === leader?.id)?.priority ?? -1;
    if (voters.some(({ priority }) => priority > own)) return false;
    return this.#named(listeners).every(({ division: one }) => {
      return one?.role === RaftPeerRole.LISTENER && one.appliedIndex === division.appliedIndex;
    });
  }

  #named(peers: readonly { readonly id: string }[]): SimMember[] {
    return this.#cluster.members.filter(({ id }) => peers.some((peer) => peer.id === id));
  }

  /** All present members, listeners included. */
  get #all(): SimMember[] {
    const { cur } = this.#cluster.leader?.division?.configuration ?? {};
    return cur === undefined ? [] : this.#named([...cur.voters, ...cur.listeners]);
  }

  /** Draws a read or a write from the workload; undefined if it has none of that kind. */
  #draw(isRead: boolean): Uint8Array | undefined {
    for (let i = 0; i < DRAWS; i++) {
      const input = this.#workload.draw(this.#random);
      if (this.#workload.isRead(input) === isRead) return this.#workload.encode(input);
    }
    return undefined;
  }

  /** Makes one call of each kind from a new client. None may fail (spec: I-22). */
  async checkCalls(): Promise<void> {
    const { world, group } = this.#cluster;
    const process = world.startProcess('newcomer');
    const transport = world.network.transport(process);
    const client = RaftClient.create({ group, transport, runtime: process });
    const write = this.#draw(false);
    let index = 0;
    if (write !== undefined) {
      await this.#ask({ 'the first write': () => client.io().send(write) }, (reply) => {
        index = reply.logIndex;
      });
    }
    await this.#ask({ ...writes(client, write), ...this.#reads(client, index) });
    await this.#ask({ close: () => client.close() });
  }

  #reads(client: RaftClient, index: number): Calls {
    const api = client.async();
    const calls: Calls = {};
    for (const level of LEVELS) {
      calls[`a watch of level ${level}`] = () => api.watch(index, level);
    }
    const message = this.#draw(true);
    if (message === undefined) return calls;
    calls['a blocking read'] = () => client.io().sendReadOnly(message);
    calls['an unordered read'] = () => api.sendReadOnlyUnordered(message);
    const reads = {
      'an ordered read': () => api.sendReadOnly(message),
      'a read after write': () => api.sendReadAfterWrite(message),
      'a read that need not be linearizable': () => api.sendReadOnlyNonLinearizable(message),
    };
    for (const [name, read] of Object.entries(reads)) {
      calls[name] = () => retryOnLeaderChange(read, ReadIndexException);
    }
    const { peers } = this.#cluster.group;
    for (const { id } of this.#cluster.voters) {
      if (!peers.some((peer) => peer.id === id)) continue;
      calls[`a stale read at ${id}`] = () => api.sendStaleRead(message, 0, id);
      const read = () => api.sendReadOnlyUnordered(message, { serverId: id });
      // A state machine may still be busy with a snapshot that it fetched but did not need.
      calls[`a read at ${id}`] = () =>
        retryOnLeaderChange(read, ReadIndexException, NotLeaderException, ReadException);
    }
    return calls;
  }

  /** Makes all calls concurrently and waits until they settle. */
  async #ask(calls: Calls, onReply?: (reply: RaftClientReply) => void): Promise<void> {
    const { loop } = this.#cluster.world;
    const open = new Set(Object.keys(calls));
    let refusal: string | undefined;
    const refused = (name: string, error: unknown): void => {
      open.delete(name);
      // A rejection by the state machine also counts as a reply.
      const isReply =
        error instanceof StateMachineException && this.#workload.refused !== undefined;
      if (!isReply) refusal ??= `${name} fails: ${messageOf(error)}`;
    };
    for (const [name, call] of Object.entries(calls)) {
      call().then(
        (reply) => {
          open.delete(name);
          if (reply !== undefined) onReply?.(reply);
        },
        (error: unknown) => refused(name, error),
      );
    }
    const endUs = loop.nowUs + CALL_TIMEOUT_US;
    await loop.run(() => open.size === 0 || loop.nowUs > endUs);
    check(refusal === undefined, 'I-22', () => `nothing is wrong, and ${refusal}`);
    check(
      open.size === 0,
      'I-22',
      () => `no reply although no fault is active: ${[...open].join()}`,
    );
  }

  /**
   * Checks that all members have the same state and give the same replies to retries (spec: I-7,
   * I-17).
   */
  async checkAgreement(): Promise<void> {
    const members = this.#all;
    for (let i = 0; i < QUERY_COUNT; i++) {
      const message = this.#draw(true);
      if (message === undefined) break;
      const answers = await Promise.all(members.map((member) => replyOf(member, message)));
      const other = answers.findIndex((answer) => !isDeepStrictEqual(answer, answers[0]));
      check(other < 0, 'I-7', () => {
        return `the states of ${members[0]?.id} and ${members[other]?.id} differ`;
      });
    }
    this.#checkRetries(members);
  }

  #checkRetries(members: readonly SimMember[]): void {
    const known = new Map<string, { readonly of: string; readonly record: RetryRecord }>();
    for (const member of members) {
      for (const record of retriesOf(member)) {
        const { clientId, callId, logIndex, kind, body } = record;
        const key = `${Buffer.from(clientId).toString('hex')} ${callId}`;
        const other = known.get(key);
        if (other === undefined) {
          known.set(key, { of: member.id, record });
          continue;
        }
        const isSame =
          other.record.logIndex === logIndex &&
          other.record.kind === kind &&
          Buffer.compare(other.record.body, body) === 0;
        check(isSame, 'I-17', () => {
          const who = `${other.of} and ${member.id}`;
          return `${who} reply to a retry of the write at ${logIndex} differently`;
        });
      }
    }
  }
}

type Calls = Record<string, () => Promise<RaftClientReply | undefined | void>>;

function writes(client: RaftClient, message: Uint8Array | undefined): Calls {
  if (message === undefined) return {};
  const options = { submessageBytes: 1 + (message.length >> 1) };
  const inParts = () => client.messageStream().streamAsync(message, options);
  const calls: Calls = {
    'a blocking write': () => client.io().send(message),
    'a message in parts': () => retryOnLeaderChange(inParts, StreamException),
  };
  for (const replication of LEVELS) {
    calls[`a write of level ${replication}`] = () => client.async().send(message, { replication });
  }
  return calls;
}

/**
 * Messages are occasionally late, so the leader may change at any time. These calls then fail with
 * errors that the caller is expected to retry.
 */
async function retryOnLeaderChange(
  call: () => Promise<RaftClientReply>,
  ...failures: readonly (new (
    ...parameters: never[]
  ) => Error)[]
): Promise<RaftClientReply> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!failures.some((failure) => error instanceof failure)) throw error;
    }
  }
}

async function replyOf({ division }: SimMember, message: Uint8Array): Promise<unknown> {
  try {
    return Buffer.from((await division?.stateMachine.query(message)) ?? []);
  } catch (error) {
    return messageOf(error);
  }
}

function* retriesOf({ division }: SimMember): Generator<RetryRecord> {
  const { retryCache } = division?.inspection ?? {};
  for (const block of retryCache?.outcomes(Number.POSITIVE_INFINITY) ?? []) {
    for (let at = 0; at < block.length; ) {
      const record = readRecord(block, at);
      if (record === undefined) return;
      at += record.sizeBytes;
      yield record;
    }
  }
}
