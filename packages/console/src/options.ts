import type { ClientTls, Logger, RaftPeer, RaftProperties } from 'kontiki';
import type { StoreSource } from './store/source.js';

/** A certificate chain and its key, in PEM. */
export interface HttpsOptions {
  readonly cert: string | Buffer;
  readonly key: string | Buffer;
}

export interface ServingOptions {
  /** Default: 127.0.0.1. */
  readonly host?: string | undefined;
  /** Default: 0, a free port. */
  readonly port?: number | undefined;
  /** Host names under which browsers reach the console, besides `localhost` and IP addresses. */
  readonly allowedHosts?: readonly string[] | undefined;
  /** Allows changes to the cluster, such as removing a member. Default: false. */
  readonly allowChanges?: boolean | undefined;
  readonly https?: HttpsOptions | undefined;
  readonly logger?: Logger | undefined;
}

export interface RaftConsoleOptions extends ServingOptions {
  /** Any servers of the cluster, Kontiki or Ratis; they name the others. */
  readonly peers: readonly RaftPeer[];
  readonly tls?: ClientTls | undefined;
  /** The settings of the console's Raft clients. */
  readonly properties?: RaftProperties | undefined;
  /** How long a server may take to reply. Default: 3 s. */
  readonly timeoutMs?: number | undefined;
  /** The login token, of 16 to 256 printable ASCII characters. Default: generated. */
  readonly token?: string | undefined;
}

export interface StoreConsoleOptions extends ServingOptions {
  readonly store: StoreSource;
}
