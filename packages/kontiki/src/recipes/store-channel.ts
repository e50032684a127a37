import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import type { RaftClient } from '../client/index.js';
import type { Runtime, Timer } from '../common/runtime.js';
import { RaftIOException, StateMachineException } from '../protocol/exceptions.js';
import type { RaftPeerId } from '../protocol/ids.js';
import { StoreFullError } from './errors.js';
import { retried } from './retried.js';
import { signalOf, withSignals } from './signals.js';
import {
  type Command,
  type CommandResult,
  CommandResultSchema,
  CommandSchema,
  type QueryResult,
  QueryResultSchema,
  QuerySchema,
} from './store/gen/store_pb.js';
import type { StoreCallOptions } from './store-client.js';

export type StoreQuery = MessageInitShape<typeof QuerySchema>['query'];

/** Whether the server is of an earlier release, which rejects the request without executing it. */
export function isUnknownToServer(error: unknown): boolean {
  return error instanceof StateMachineException && error.causeMessage.endsWith('is unknown here');
}

/** Encodes the store's requests, sends each on the right path, and decodes the replies. */
export class StoreChannel {
  readonly #client: RaftClient;
  readonly #runtime: Runtime;
  readonly #onAnswer: (() => void) | undefined;
  /** The server that answered the last write. */
  #leaderId: RaftPeerId | undefined;

  constructor(client: RaftClient, runtime: Runtime, onAnswer: (() => void) | undefined) {
    this.#client = client;
    this.#runtime = runtime;
    this.#onAnswer = onAnswer;
  }

  write(command: Command['command'], options?: StoreCallOptions): Promise<CommandResult> {
    return this.#writeBy(this.#client.async(), command, options?.signal);
  }

  /**
   * Sends an idempotent command outside the order of the other writes. While there is no reply, it
   * sends another copy every `hedgeMs`, by way of another member: a leader that hangs would
   * otherwise hold the command for the whole request timeout.
   */
  writeHedged(
    command: Command['command'],
    { signal, hedgeMs }: StoreCallOptions & { readonly hedgeMs: number },
  ): Promise<CommandResult> {
    const leaderId = this.#leaderId;
    return withSignals([signal], async (copies) => {
      let timer: Timer | undefined;
      try {
        return await new Promise<CommandResult>((resolve, reject) => {
          const send = () => {
            this.#writeBy(this.#client.io(), command, copies.signal).then(resolve, reject);
            timer = this.#runtime.timers.schedule(hedgeMs, hedge, true);
          };
          const hedge = () => {
            if (leaderId !== undefined) this.#client.suspectLeader(leaderId);
            send();
          };
          send();
        });
      } finally {
        timer?.cancel();
        copies.abort(SETTLED);
      }
    });
  }

  async read(query: StoreQuery, options?: StoreCallOptions): Promise<QueryResult> {
    const message = toBinary(
      QuerySchema,
      create(QuerySchema, query === undefined ? {} : { query }),
    );
    const own = signalOf(options);
    // A server limits the open queries of a stream, so one that waits gets a stream of its own.
    const send =
      query?.case === 'watch' || query?.case === 'awaitMessages'
        ? () => this.#client.io().sendReadOnly(message, own)
        : () => this.#client.async().sendReadOnlyUnordered(message, own);
    const reply = await retried(this.#runtime, send, own.signal);
    return fromBinary(QueryResultSchema, this.#present(reply.message));
  }

  async #writeBy(
    api: Pick<ReturnType<RaftClient['async']>, 'send'>,
    command: Command['command'],
    signal: AbortSignal | undefined,
  ): Promise<CommandResult> {
    const message = toBinary(CommandSchema, create(CommandSchema, { command }));
    try {
      const reply = await retried(
        this.#runtime,
        () => api.send(message, signalOf({ signal })),
        signal,
      );
      this.#leaderId = reply.serverId;
      return fromBinary(CommandResultSchema, this.#present(reply.message));
    } catch (error) {
      const isFull =
        error instanceof StateMachineException && error.causeClass === 'StoreFullError';
      throw isFull ? new StoreFullError(error.causeMessage, { cause: error }) : error;
    }
  }

  #present(message: Uint8Array | undefined): Uint8Array {
    this.#onAnswer?.();
    if (message === undefined) throw new RaftIOException('the store returned an empty reply');
    return message;
  }
}

const SETTLED = new Error('another copy of the request has ended');
