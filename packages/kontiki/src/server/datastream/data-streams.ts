import type { LogEntry } from '../../proto/wire/types.js';
import { ServerNotReadyException } from '../../protocol/exceptions.js';
import { type SenderSettings, senderSettingsOf } from '../../rpc/datastream/settings.js';
import type { ThreadCount } from '../../rpc/thread-count.js';
import type { TlsOptions } from '../../rpc/transport.js';
import type { LocalStream } from './local-stream.js';
import type { StreamServer, StreamServerOptions } from './stream-server.js';
import type { StreamGroup } from './types.js';

let loading: Promise<typeof import('./stream-server.js')> | undefined;

/** Loads the code of the data stream port, which servers without one need not pay for. */
export function loadStreamServer(): Promise<typeof import('./stream-server.js')> {
  loading ??= import('./stream-server.js');
  return loading;
}

/** What a server holds of its data stream port, also before that is loaded. */
export class DataStreams {
  readonly #options: Omit<StreamServerOptions, 'settings'>;
  readonly #settings: SenderSettings;
  #tls: TlsOptions | undefined;
  #server: StreamServer | undefined;
  #isClosed = false;

  /** Throws ConfigurationError. */
  constructor(options: Omit<StreamServerOptions, 'settings'>) {
    this.#options = options;
    this.#settings = senderSettingsOf(options.properties, options.runtime.random);
    this.#tls = options.tls;
  }

  get address(): StreamServer['address'] {
    return this.#server?.address;
  }

  /** Rejects with ListenError. */
  async listen(): Promise<void> {
    const { StreamServer } = await loadStreamServer();
    if (this.#isClosed) return;
    this.#server = new StreamServer({ ...this.#options, settings: this.#settings, tls: this.#tls });
    await this.#server.listen();
  }

  async fetch(group: StreamGroup, entry: LogEntry, signal: AbortSignal): Promise<LocalStream> {
    if (this.#server === undefined) throw new ServerNotReadyException('the server is starting');
    return this.#server.fetcher.fetch(group, entry, signal);
  }

  get threadCount(): ThreadCount | undefined {
    return this.#server?.threadCount;
  }

  updateTls(tls: TlsOptions): void {
    this.#server?.updateTls(tls);
    this.#tls = tls;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#server?.close();
  }
}
