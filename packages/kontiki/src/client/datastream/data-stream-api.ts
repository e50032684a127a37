import { Readable } from 'node:stream';
import { InvalidArgumentError } from '../../common/errors.js';
import type { OptionTypesOf } from '../../common/option-checks.js';
import { UnsupportedOperationException } from '../../protocol/exceptions.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { TlsOptions } from '../../rpc/transport.js';
import { warnAboutOptions } from '../../runtime/option-warnings.js';
import {
  type CallOptions,
  type MessageInput,
  messageBytes,
  problemOfContent,
  READ_OPTIONS,
} from '../request-types.js';
import { type DataStreamOptions, DataStreamOutput } from './data-stream-output.js';
import type { StreamClient, StreamClientOptions } from './stream-client.js';

export interface ReadStreamOptions extends CallOptions {
  /** Asks this server and no other. Default: the leader. */
  readonly serverId?: RaftPeerId;
}

const STREAM_OPTIONS: OptionTypesOf<DataStreamOptions> = {
  routingTable: 'object',
  primary: 'string',
  sync: 'boolean',
  commit: 'boolean',
  packetBytes: 'number',
  sendsAhead: 'boolean',
  signal: 'signal',
};
// Only the object store uses this option, so a warning does not suggest it.
Object.defineProperty(STREAM_OPTIONS, 'sendsAhead', { enumerable: false });

let loading: Promise<typeof import('./stream-client.js')> | undefined;

/** Loads the code of data streams, which programs without them need not pay for. @internal */
export function loadStreamClient(): Promise<typeof import('./stream-client.js')> {
  loading ??= import('./stream-client.js');
  return loading;
}

/**
 * Bulk data as Node streams. The data travels over connections of its own and never enters the
 * Raft log. The servers need `raft.datastream.type=NETTY` and a state machine with a `streamApi`.
 */
export class DataStreamApi {
  readonly #options: StreamClientOptions;
  #tls: TlsOptions | undefined;
  #client: StreamClient | undefined;

  /** @internal */
  constructor(options: StreamClientOptions) {
    this.#options = options;
    this.#tls = options.tls;
  }

  /**
   * Opens a stream to the servers' `streamApi.stream`, which gets `header`. The stream finishes
   * when every server of its route has the data and the leader has committed it. A failed stream is
   * not retried. Throws InvalidArgumentError.
   */
  stream(header: MessageInput = '', options: DataStreamOptions = {}): DataStreamOutput {
    warnAboutOptions('dataStream().stream', options, STREAM_OPTIONS);
    const bytes = checkedBytes(header);
    const { routingTable, primary } = options;
    if (primary !== undefined && routingTable !== undefined && primary !== routingTable.primary) {
      const text = `the routing table begins at ${routingTable.primary}, not at ${primary}`;
      throw new InvalidArgumentError(text);
    }
    const { core } = this.#options;
    const ids = { clientId: core.clientId, streamId: core.callIds.next() };
    return new DataStreamOutput(ids, options, async (onFailure) =>
      (await this.#load()).upload(ids.streamId, bytes, options, onFailure),
    );
  }

  /**
   * Reads the result of the state machine's `streamApi.query` as a stream of bytes. The server
   * checks it as it does any read, and sends no faster than it is consumed.
   */
  streamReadOnly(query: MessageInput, options: ReadStreamOptions = {}): Readable {
    warnAboutOptions('streamReadOnly', options, READ_OPTIONS);
    const bytes = checkedBytes(query);
    const controller = new AbortController();
    let chunks: AsyncGenerator<Uint8Array, void> | undefined;
    const pull = async (): Promise<Buffer | null> => {
      chunks ??= (await this.#load()).read(bytes, options.serverId, controller.signal);
      const { done, value } = await chunks.next();
      // The consumer may keep it, and the network buffer is reused.
      return done === true ? null : Buffer.from(value);
    };
    return new Readable({
      signal: options.signal,
      read() {
        pull().then(
          (chunk) => this.push(chunk),
          (error: Error) => this.destroy(error),
        );
      },
      destroy(error, callback) {
        controller.abort(error ?? undefined);
        Promise.resolve(chunks?.return()).then(() => callback(error), callback);
      },
    });
  }

  /** @internal */
  updateTls(tls: TlsOptions): void {
    this.#client?.updateTls(tls);
    this.#tls = tls;
  }

  /** @internal */
  async close(): Promise<void> {
    await this.#client?.close();
  }

  async #load(): Promise<StreamClient> {
    const { properties, core } = this.#options;
    const key = 'raft.datastream.type';
    if (properties.getRaw(key) !== undefined && properties.get(key) === 'DISABLED') {
      throw new UnsupportedOperationException(
        `${key} is DISABLED for this client: set it to NETTY`,
      );
    }
    const { StreamClient } = await loadStreamClient();
    if (core.isClosed) throw core.closedError();
    this.#client ??= new StreamClient({ ...this.#options, tls: this.#tls });
    return this.#client;
  }
}

function checkedBytes(message: MessageInput): Uint8Array {
  const bytes = messageBytes(message);
  const problem = problemOfContent(bytes);
  if (problem !== undefined) throw new InvalidArgumentError(problem);
  return bytes;
}
