import { toError } from '../../common/errors.js';
import { createStateMachineEntry, withoutData } from '../../proto/wire/index.js';
import { ClientId } from '../../protocol/ids.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import { type RaftClientRequest, ReplicationLevel } from '../../protocol/requests.js';
import type { TermIndex } from '../../protocol/term-index.js';
import { Transaction } from '../../server/apply/transaction-context.js';
import type { Outcome, Run, RunEntry } from './entries.js';
import type { Environment } from './environment.js';
import type { MachinePromise } from './errors.js';
import type { MachineHost } from './machine-host.js';
import { isRefusal, serverFaultText } from './outcome.js';

const CLIENT_ID = ClientId.of(new Uint8Array(16).fill(7));
/** The number of transactions that the leader has in flight at once. */
const PIPELINE = 3;
/** One in this many entries is not a state machine entry. */
const OTHER_IN = 6;

/** Options for driving a machine as leader. */
export interface LeadOptions {
  /** Also starts and cancels some extra transactions. */
  readonly cancels?: boolean;
  /** The rule to report as violated when a request blames the server. Default: `accepts`. */
  readonly promise?: MachinePromise;
}

interface Started {
  readonly entry: RunEntry;
  readonly transaction: Transaction | undefined;
}

/** Drives a machine as leader. The transactions that it accepts form the log of a run. */
export class Leading {
  readonly #environment: Environment;
  readonly #host: MachineHost;
  readonly #options: LeadOptions;
  #position: TermIndex = { term: 1, index: -1 };
  #callId = 0;
  #refusal: Error | undefined;
  refused = 0;

  constructor(environment: Environment, host: MachineHost, options: LeadOptions = {}) {
    this.#environment = environment;
    this.#host = host;
    this.#options = options;
  }

  /** Continues the log after this position. */
  continueAfter(position: TermIndex): void {
    this.#position = position;
  }

  /** Executes messages, in a log whose first entry is not a write. */
  async run(messages: readonly Uint8Array[]): Promise<Run> {
    const entries: RunEntry[] = [];
    const outcomes: Outcome[] = [];
    const answers: Outcome[][] = [await this.#host.ask()];
    const isCancelling = this.#options.cancels === true;
    let started: Started[] = [this.#other()];
    const finish = async (): Promise<void> => {
      await this.#host.flush(started.at(-1)?.entry.position.index ?? -1);
      for (const { entry, transaction } of started) {
        entries.push(entry);
        outcomes.push(...(await this.#host.apply([entry], () => transaction)));
        answers.push(await this.#host.ask());
      }
      started = [];
    };
    for (const message of messages) {
      if (this.#environment.below(OTHER_IN) === 0) started.push(this.#other());
      if (isCancelling && this.#environment.below(2) === 0) await this.cancel(message);
      const one = await this.start(message);
      if (one !== undefined) started.push(one);
      if (started.length >= 1 + this.#environment.below(PIPELINE)) await finish();
    }
    await finish();
    return { entries, outcomes, answers, refused: this.refused, refusal: this.#refusal };
  }

  /** Starts a transaction and appends its entry; undefined when it is refused. */
  async start(message: Uint8Array): Promise<Started | undefined> {
    const transaction = await this.#begin(message);
    if (transaction.exception !== undefined) {
      this.#refusal = transaction.exception;
      this.refused++;
      return undefined;
    }
    try {
      this.#host.machine.preAppendTransaction(transaction);
    } catch {
      // Throwing is how a machine rejects a request (spec: W-2).
      this.refused++;
      return undefined;
    }
    const { term, index } = { ...this.#position, index: this.#position.index + 1 };
    this.#position = { term, index };
    const whole = createStateMachineEntry({
      term,
      index,
      logData: transaction.logData,
      data: transaction.stateMachineData,
      type: 0,
      clientId: CLIENT_ID.bytes,
      callId: this.#callId,
    });
    transaction.setLogEntry(whole);
    const stored = whole.hasData ? withoutData(whole) : whole;
    const entry: RunEntry = { kind: 'write', position: { term, index }, entry: whole, stored };
    await this.#host.append(entry, transaction);
    return { entry, transaction };
  }

  /** Starts a transaction and cancels it instead of appending it. */
  async cancel(message: Uint8Array): Promise<void> {
    const transaction = await this.#begin(message);
    if (transaction.exception !== undefined) return;
    transaction.exception = new Error('the leader stepped down');
    const { machine } = this.#host;
    await this.#host.call('cancel-changes-nothing', 'cancelTransaction', () =>
      machine.cancelTransaction(transaction),
    );
  }

  async #begin(message: Uint8Array): Promise<Transaction> {
    const transaction = Transaction.ofRequest(RaftPeerRole.LEADER, this.#requestOf(message));
    const { machine } = this.#host;
    try {
      await this.#host.settled('startTransaction', machine.startTransaction(transaction));
    } catch (error) {
      if (error instanceof Error && error.name === 'StateMachineCheckError') throw error;
      if (isRefusal(error)) {
        transaction.exception = toError(error);
        return transaction;
      }
      const text = serverFaultText('startTransaction', error);
      const promise = this.#options.promise ?? 'accepts';
      this.#environment.broken(promise, this.#position.index + 1, text, error);
    }
    return transaction;
  }

  /** Creates an entry that is not a write, sometimes starting a new term. */
  #other(): Started {
    const { term, index } = this.#position;
    const isNewTerm = this.#environment.below(2) === 0;
    this.#position = { term: isNewTerm ? term + 1 : term, index: index + 1 };
    return { entry: { kind: 'other', position: this.#position }, transaction: undefined };
  }

  #requestOf(message: Uint8Array): RaftClientRequest {
    return {
      clientId: CLIENT_ID,
      serverId: this.#host.name,
      groupId: this.#host.groupId,
      callId: ++this.#callId,
      toLeader: true,
      repliedCallIds: [],
      timeoutMs: 0,
      message,
      type: { kind: 'write', replication: ReplicationLevel.MAJORITY },
      slidingWindowEntry: undefined,
      routingTable: undefined,
      spanContext: undefined,
    };
  }
}
