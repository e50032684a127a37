import type { LogEntry } from '../proto/wire/types.js';
import type { RaftClientRequest } from '../protocol/requests.js';

/**
 * Receives one data stream on one server. Its methods are called one at a time, and `unlink` and
 * `link` of the stream take part in that order. What a method throws fails the stream on all
 * servers, and the client gets the message.
 */
export interface DataStreamSink {
  /**
   * Set it if the sink can use data in a `SharedArrayBuffer`, as `fs`, `zlib` and `createHash` can.
   * Otherwise the main thread copies each packet that arrives on an I/O thread.
   */
  readonly acceptsSharedMemory?: boolean | undefined;
  /**
   * Stores the next bytes; `offset` is the count of all earlier ones. `data` lies in a network
   * buffer that is reused once the result has settled: copy what you keep. The buffer may be
   * resizable, which some web APIs refuse.
   */
  write(data: Uint8Array, offset: number): Promise<void> | void;
  /** If present, gets all packets that have queued up in one call. */
  writev?(chunks: readonly Uint8Array[], offset: number): Promise<void> | void;
  /** Makes everything that was written durable. */
  sync(): Promise<void> | void;
  /** No more data follows. Throw to refuse the stream, for example for a wrong length. */
  close(): Promise<void> | void;
  /**
   * The last call for a stream that no log entry refers to: it failed, was aborted, or was not
   * linked in time. Release everything and delete the data. `close` may not have been called.
   */
  cleanUp(): Promise<void> | void;
}

/** Bytes that a server streams out. A chunk may be reused once the next one is requested. */
export type DataStreamSource = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/**
 * Bulk data that travels from server to server outside the log. Only a small entry goes through
 * Raft, and each member links it to the data that it has received.
 */
export interface StateMachineStreamApi<Sink extends DataStreamSink = DataStreamSink> {
  /**
   * A stream begins, on every server of its route. `request.message` is the client's header, and
   * `clientId` with `callId` identify the stream. Throw to refuse it.
   */
  stream(request: RaftClientRequest): Promise<Sink> | Sink;
  /**
   * The entry that commits a closed stream is being appended. Resolve once the data is durable and
   * can be found from the entry after a restart: only then does this member count towards the
   * quorum, and entries are not linked again at a start. A rejection closes the group on this
   * server. Links of different streams may overlap.
   *
   * `sink` is undefined when this member missed the stream and cannot fetch it, for lack of `read`
   * or because data streams are disabled here. Get the data in another way, or reject.
   */
  link(sink: Sink | undefined, entry: LogEntry): Promise<void> | void;
  /**
   * A new leader has replaced the entry. Undo `link`, but keep the data: either `link` with another
   * entry or `cleanUp` follows. Called before `dataApi.truncate`, which alone reports entries that
   * were linked before a restart or a pause.
   */
  unlink?(sink: Sink, entry: LogEntry): Promise<void> | void;
  /**
   * The data that is linked to an entry, for a member that missed the stream. That member passes it
   * through `stream`, with the entry's log data as the header, and links it. If applied entries
   * have deleted the data since, return something that the sink accepts in its place.
   */
  read?(entry: LogEntry): DataStreamSource;
  /** Answers a read-only stream, after the same checks as for `StateMachine.query`. */
  query?(request: RaftClientRequest): DataStreamSource;
}
