import { copyOf, unpinned } from '../../common/bytes.js';
import { type Loan, loanOf } from '../../common/loans.js';
import { stateMachineBodyOf } from '../../proto/wire/index.js';
import type { LogEntry, StateMachineBody } from '../../proto/wire/types.js';
import type { RaftPeerRole } from '../../protocol/peer.js';
import type { RaftClientRequest } from '../../protocol/requests.js';
import { forbidTransfer, isTransferForbidden } from '../../runtime/forbid-transfer.js';
import type { DataStreamSink } from '../../statemachine/stream-api.js';
import type { TransactionContext } from '../../statemachine/types.js';

/** Identifies a client call. */
export type CallIdentity = Pick<StateMachineBody, 'clientId' | 'callId'>;

/** The context of a write as it passes through the state machine. */
export class Transaction implements TransactionContext {
  readonly serverRole: RaftPeerRole;
  readonly clientRequest: RaftClientRequest | undefined;
  stateMachineData: Uint8Array | undefined = undefined;
  exception: Error | undefined = undefined;
  stateMachineContext: unknown = undefined;
  dataStream: DataStreamSink | undefined = undefined;
  #logData: Uint8Array | undefined;
  #logEntry: LogEntry | undefined;
  #body: StateMachineBody | undefined;
  /** Keeps the message or the data valid if its buffer is lent. */
  #loan: Loan | undefined;

  private constructor(
    role: RaftPeerRole,
    request: RaftClientRequest | undefined,
    logData: Uint8Array | undefined,
    entry: LogEntry | undefined,
  ) {
    this.serverRole = role;
    this.clientRequest = request;
    this.#logData = logData;
    this.#logEntry = entry;
    this.stateMachineData = entry?.data;
    this.#loan = loanOf(request?.message ?? entry?.data)?.retain();
  }

  /** For the leader that accepted the request; `logData` starts as the request's message. */
  static ofRequest(role: RaftPeerRole, request: RaftClientRequest): Transaction {
    return new Transaction(role, request, request.message, undefined);
  }

  /** For all other cases: creates the context from a log entry. */
  static ofEntry(role: RaftPeerRole, entry: LogEntry): Transaction {
    forbidTransfer(entry.stored);
    return new Transaction(role, undefined, undefined, entry);
  }

  /**
   * Once the entry is logged, state machines may retain this data, so it must not pin the whole
   * network message that it arrived in. Before that, it is copied into the entry anyway.
   */
  get logData(): Uint8Array {
    const data = this.#logData ?? this.body?.logData ?? new Uint8Array(0);
    if (this.#logEntry === undefined) return data;
    // A transfer must fail on every member or on none, also if the leader has made the buffer.
    this.#logData = isTransferForbidden(data) ? unpinned(data) : copyOf(data);
    forbidTransfer(this.#logData);
    return this.#logData;
  }

  set logData(data: Uint8Array) {
    this.#logData = data;
  }

  get logEntry(): LogEntry | undefined {
    return this.#logEntry;
  }

  /** Called when the entry has been assigned its index. */
  setLogEntry(entry: LogEntry): void {
    forbidTransfer(entry.stored);
    this.#logEntry = entry;
    // The entry has a copy that the state machine may keep.
    if (this.#loan !== undefined) this.#logData = undefined;
  }

  /** Called when the transaction has been applied or cancelled. */
  finish(): void {
    this.#loan?.release();
    this.#loan = undefined;
  }

  /** The client call of this write; undefined if there is neither a request nor an entry. */
  get call(): CallIdentity | undefined {
    const request = this.clientRequest;
    if (request === undefined) return this.body;
    return { clientId: request.clientId.bytes, callId: request.callId };
  }

  get body(): StateMachineBody | undefined {
    if (this.#body === undefined && this.#logEntry !== undefined) {
      this.#body = stateMachineBodyOf(this.#logEntry);
    }
    return this.#body;
  }
}
