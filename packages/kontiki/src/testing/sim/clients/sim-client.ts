import { RaftClient } from '../../../client/index.js';
import { messageOf, toError } from '../../../common/errors.js';
import type { SeededRandom } from '../../../common/seeded-random.js';
import type { RaftOptions } from '../../../config/registry.js';
import {
  DataStreamException,
  StaleReadException,
  StateMachineException,
} from '../../../protocol/exceptions.js';
import type { RaftGroup } from '../../../protocol/group.js';
import { type RaftClientReply, ReplicationLevel } from '../../../protocol/requests.js';
import type { ReadGuarantee } from '../../linearizability/history.js';
import type { HistoryRecorder } from '../../linearizability/recorder.js';
import { streamWrite } from '../data-streams.js';
import type { SimWorld } from '../sim-world.js';
import type { SimEvent } from '../time/event-loop.js';
import type { SimProcess } from '../time/sim-process.js';
import type { Workload } from '../workload.js';

/** How clients behave in a simulation. */
export interface ClientHabits {
  /** The longest pause between a reply and the next request. */
  readonly pauseMs: number;
  /** The number of concurrent requests per client. */
  readonly depth: number;
  /** The write and read modes in use. */
  readonly ways: readonly ClientWay[];
  /** The timeout of a call. If absent, only calls to one specific server time out. */
  readonly patienceMs?: number;
  /** Client settings. */
  readonly options?: RaftOptions;
}

/** Receives what servers claim in their replies, in order to verify it. */
export interface ClientObserver {
  /** A write was acknowledged. */
  wrote(reply: RaftClientReply): void;
  /** Two ordered writes of one client were acknowledged. The first was called earlier. */
  ordered(earlierIndex: number, laterIndex: number): void;
  /** A linearizable read completed. */
  read(reply: RaftClientReply): void;
  /** An entry has reached the requested replication level. */
  replicated(level: ReplicationLevel, index: number): void;
}

const DEFAULT_TIMEOUT_MS = 5_000;
const TOO_EARLY = new StaleReadException('').javaClass;
const LEVELS = Object.values(ReplicationLevel);
/** Writes that ordered calls need not see until they are acknowledged. */
const UNORDERED_WRITES: readonly ClientWay[] = ['unordered', 'parts'];

export const CLIENT_WAYS = [
  'ordered',
  'unordered',
  'readAfterWrite',
  'stale',
  'nonLinearizable',
  'follower',
  'watch',
  'parts',
] as const;
export type ClientWay = (typeof CLIENT_WAYS)[number];

/** The client and the timeout of one call. */
interface CallContext {
  readonly way: ClientWay;
  readonly signal?: AbortSignal;
}

/** A client in its own simulated process, which sends requests until it is stopped. */
export class SimClient<State, Input, Output> {
  readonly name: string;
  process!: SimProcess;
  /** The number of requests in flight. */
  underWay = 0;
  answered = 0;
  /** The errors of calls since the last reply, with their counts. */
  readonly #failures = new Map<string, number>();
  observer: ClientObserver | undefined;
  #client!: RaftClient;
  readonly #world: SimWorld;
  readonly #group: RaftGroup;
  readonly #workload: Workload<State, Input, Output>;
  readonly #history: HistoryRecorder<Input, Output>;
  readonly #habits: ClientHabits;
  readonly #random: SeededRandom;
  readonly #pauses = new Set<SimEvent>();
  #isStopped = false;
  #lastIndex = 0;
  #writeCount = 0;
  /** The ordered write of this process that was acknowledged last. */
  #lastOrdered: { readonly number: number; readonly index: number } | undefined;

  constructor(
    world: SimWorld,
    name: string,
    options: {
      readonly group: RaftGroup;
      readonly workload: Workload<State, Input, Output>;
      readonly history: HistoryRecorder<Input, Output>;
      readonly habits: ClientHabits;
    },
  ) {
    this.name = name;
    this.#world = world;
    this.#random = world.random(name);
    this.#group = options.group;
    this.#workload = options.workload;
    this.#history = options.history;
    this.#habits = options.habits;
    this.#begin();
  }

  start(): void {
    for (let i = 0; i < this.#habits.depth; i++) this.#pause();
  }

  /** The errors of calls since the last reply, one line each. */
  describeFailures(): string[] {
    return [...this.#failures].map(([text, count]) => `${this.name}, ${count} times: ${text}`);
  }

  /** Stops sending new requests. */
  stop(): void {
    this.#isStopped = true;
    for (const pause of this.#pauses) pause.run = undefined;
    this.#pauses.clear();
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  /** Kills the client's process with all its calls, and starts a new one with no shared state. */
  crash(): void {
    this.process.end();
    this.#world.network.processEnded(this.process, 5_000);
    this.underWay = 0;
    this.#pauses.clear();
    this.#begin();
    if (!this.#isStopped) this.start();
  }

  #begin(): void {
    const process = this.#world.startProcess(this.name);
    const transport = this.#world.network.transport(process);
    this.process = process;
    this.#lastIndex = 0;
    this.#lastOrdered = undefined;
    const { options = {} } = this.#habits;
    this.#client = RaftClient.create({ group: this.#group, transport, runtime: process, options });
  }

  #pause(): void {
    const pauseUs = 1_000 + this.#random.below(1_000 * this.#habits.pauseMs);
    const pause = this.#world.loop.after(pauseUs, 'client', this.process, () => {
      this.#pauses.delete(pause);
      this.#ask();
    });
    this.#pauses.add(pause);
  }

  #ask(): void {
    const input = this.#workload.draw(this.#random);
    const isRead = this.#workload.isRead(input);
    const way = this.#random.pick(this.#habits.ways) ?? 'ordered';
    if (isRead && way === 'watch') this.#watch();
    else if (isRead) this.#read(way, input);
    else this.#write(way, input);
  }

  #write(way: ClientWay, input: Input): void {
    const api = way === 'unordered' ? this.#client.io() : this.#client.async();
    const { peers } = this.#group;
    const isStreamed = peers[0]?.dataStreamAddress !== '' && this.#random.chance(50);
    const isUnordered = isStreamed || UNORDERED_WRITES.includes(way);
    const number = ++this.#writeCount;
    // A read-after-write need not see unacknowledged writes outside its ordered stream.
    const call = this.#history.invoke(this.#session(isUnordered), input);
    const message = this.#workload.encode(input);
    const replication =
      way === 'watch' && !isStreamed ? (this.#random.pick(LEVELS) ?? 0) : ReplicationLevel.MAJORITY;
    this.#send(
      way,
      ({ signal }) => {
        if (isStreamed) {
          return streamWrite(this.#client, message, { peers, random: this.#random, signal });
        }
        const options = signal && { signal };
        // Blocking calls take no replication level.
        if (way === 'watch') return api.send(message, { replication, ...options });
        if (way !== 'parts') return api.send(message, options);
        const submessageBytes = 1 + this.#random.below(message.length);
        return this.#client.messageStream().streamAsync(message, { submessageBytes, ...options });
      },
      (reply) => {
        this.#lastIndex = Math.max(this.#lastIndex, reply.logIndex);
        call.ok(this.#workload.decode(reply.message ?? new Uint8Array(0), input), reply.logIndex);
        this.observer?.wrote(reply);
        if (!isUnordered) this.#noteOrdered(number, reply.logIndex);
        this.observer?.replicated(replication, reply.logIndex);
      },
      // Whatever the error, a failed write may be in the log of a future leader, unless the state
      // machine itself replied.
      (error) => {
        const output = this.#refusal(error, input);
        // A stream that failed on its route was never offered to a leader.
        if (error instanceof DataStreamException && error.serverId !== undefined) call.failed();
        else if (output === undefined) call.unknown();
        else call.ok(output.value);
      },
    );
  }

  #noteOrdered(number: number, index: number): void {
    const last = this.#lastOrdered;
    this.#lastOrdered = { number, index };
    if (last === undefined) return;
    if (last.number < number) this.observer?.ordered(last.index, index);
    else this.observer?.ordered(index, last.index);
  }

  #read(way: ClientWay, input: Input): void {
    const minIndex = this.#lastIndex;
    const guarantee = guaranteeOf(way, minIndex);
    const call = this.#history.invoke(this.#session(false), input, guarantee);
    const message = this.#workload.encode(input);
    this.#send(
      way,
      (callContext) => this.#sendRead(callContext, message, minIndex),
      (reply) => {
        call.ok(this.#workload.decode(reply.message ?? new Uint8Array(0), input));
        if (guarantee.kind === 'linearizable') this.observer?.read(reply);
      },
      (error) => {
        const output = this.#refusal(error, input);
        if (output === undefined) call.failed();
        else call.ok(output.value);
      },
    );
  }

  /**
   * The output that a state machine's rejection stands for; undefined if not rejected, or unknown.
   */
  #refusal(error: unknown, input: Input): { readonly value: Output } | undefined {
    const { refused } = this.#workload;
    if (refused === undefined || !(error instanceof StateMachineException)) return undefined;
    // A lagging server reports its lag with the same exception type.
    if (error.causeClass === TOO_EARLY) return undefined;
    return { value: refused.call(this.#workload, error, input) };
  }

  /** Waits until the client's last write reaches a replication level. */
  #watch(): void {
    const level = this.#random.pick(LEVELS) ?? ReplicationLevel.MAJORITY;
    const index = this.#lastIndex;
    this.#send(
      'watch',
      ({ signal }) => this.#client.async().watch(index, level, signal && { signal }),
      () => this.observer?.replicated(level, index),
      () => undefined,
    );
  }

  /** The client name in the history, by which a read-after-write finds its client's writes. */
  #session(isUnordered: boolean): string {
    const session = `${this.name}.${this.process.number}`;
    return isUnordered ? `${session}-unordered` : session;
  }

  #send(
    way: ClientWay,
    send: (callContext: CallContext) => Promise<RaftClientReply>,
    done: (reply: RaftClientReply) => void,
    failed: (error: unknown) => void,
  ): void {
    const { process } = this;
    const patience = this.#patience(way);
    const signal = patience?.signal;
    this.underWay++;
    const settle = (outcome: () => void): void => {
      patience?.end();
      if (this.process !== process) return;
      try {
        outcome();
      } catch (error) {
        // A bug in the workload ends the run, like an error thrown in an event.
        this.#world.loop.after(0, 'turn', undefined, () => {
          throw toError(error);
        });
      }
      this.underWay--;
      if (!this.#isStopped) this.#pause();
    };
    send({ way, ...(signal && { signal }) }).then(
      (reply) =>
        settle(() => {
          this.answered++;
          this.#failures.clear();
          done(reply);
        }),
      (error) =>
        settle(() => {
          const text =
            error instanceof Error ? `${error.name}: ${error.message}` : messageOf(error);
          const line = text.split('\n', 1)[0] ?? '';
          this.#failures.set(line, (this.#failures.get(line) ?? 0) + 1);
          failed(error);
        }),
    );
  }

  #sendRead(
    { way, signal }: CallContext,
    message: Uint8Array,
    minIndex: number,
  ): Promise<RaftClientReply> {
    const api = this.#client.async();
    const serverId = this.#random.pick(this.#group.peers)?.id ?? '';
    const options = signal && { signal };
    switch (way) {
      case 'unordered':
        return this.#client.io().sendReadOnly(message, options);
      case 'readAfterWrite':
        return api.sendReadAfterWrite(message, options);
      case 'stale':
        return api.sendStaleRead(message, minIndex, serverId, options);
      case 'nonLinearizable':
        return api.sendReadOnlyNonLinearizable(message, options);
      case 'follower':
        return api.sendReadOnlyUnordered(message, { serverId, ...options });
      default:
        return api.sendReadOnly(message, options);
    }
  }

  /** A call to one specific server needs a timeout, because that server may have left the group. */
  #patience(way: ClientWay): { readonly signal: AbortSignal; end(): void } | undefined {
    const asksOne = way === 'stale' || way === 'follower';
    const patienceMs = this.#habits.patienceMs ?? (asksOne ? DEFAULT_TIMEOUT_MS : undefined);
    if (patienceMs === undefined) return undefined;
    const controller = new AbortController();
    const timer = this.process.timers.schedule(patienceMs, () => controller.abort());
    return { signal: controller.signal, end: () => timer.cancel() };
  }
}

function guaranteeOf(way: ClientWay, minIndex: number): ReadGuarantee {
  switch (way) {
    case 'readAfterWrite':
      return { kind: 'readAfterWrite' };
    case 'stale':
      return { kind: 'stale', minIndex };
    case 'nonLinearizable':
      return { kind: 'nonLinearizable' };
    default:
      return { kind: 'linearizable' };
  }
}
