import type { TlsOptions } from 'kontiki';
import type { ReplaceableChannel } from 'kontiki/internal';
import { addAbortListener, removeAbortListener } from '../../common/signals.js';
import { StoreError } from '../../model/errors.js';
import { NodeChannels, type NodeChannelsOptions } from '../node-channels.js';
import { CONTROL_LIMITS } from '../transport.js';
import { Connection, type Settle } from './connection.js';
import { type ControlHandler, type ControlRequest, unreachable } from './control-protocol.js';

export interface ConnectionsOptions extends NodeChannelsOptions {
  /** The user of a client, for the audit log. */
  readonly user?: string | undefined;
  /** The calls are a node's own, and have no records there. It follows from `local`. */
  readonly isNode?: true;
  /** The node of this process, which is called without the network. */
  readonly local?: { readonly address: string; readonly dispatch: ControlHandler };
}

/** A call with a shorter timeout says nothing about its connection. */
const TELLING_TIMEOUT_MS = 1000;

/** One connection to each node, made on first use. It makes single attempts; see LeaderClient. */
export class Connections {
  readonly #options: ConnectionsOptions;
  readonly #channels: NodeChannels;
  readonly #nodes = new Map<string, { channel: ReplaceableChannel; connection?: Connection }>();
  #isClosed = false;

  constructor(options: ConnectionsOptions) {
    this.#options = options;
    this.#channels = new NodeChannels(options, CONTROL_LIMITS);
  }

  get localAddress(): string | undefined {
    return this.#options.local?.address;
  }

  /**
   * Rejects with the node's error, or as `Unavailable` with the detail `isUnreachable`. A timeout
   * also has the detail `isLate` if the node may only be slow. If it has not even replied to a ping
   * in the second half of the time, the next call takes a new connection instead.
   */
  send(
    address: string,
    request: ControlRequest,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<unknown> {
    const reply = this.relay(address, request, timeoutMs, signal);
    this.#options.runtime.observeCall?.(request, reply);
    return reply;
  }

  /** As `send`, for a call that another process has made. */
  relay(
    address: string,
    request: ControlRequest,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<unknown> {
    const { local, runtime } = this.#options;
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      if (this.#isClosed) throw new StoreError('Closed', 'the client is closed');
      const settle: Settle = (error, result) => {
        timer.cancel();
        removeAbortListener(signal, abort);
        abandon?.();
        if (error === undefined) resolve(result);
        else reject(error);
      };
      const abort = (): void => settle(signal?.reason);
      const expire = (isLate: boolean): void => {
        if (!isLate) connection?.retire();
        settle(unreachable(address, `no reply within ${Math.round(timeoutMs)} ms`, { isLate }));
      };
      const ping = (pinged: Connection): void => {
        const { replies } = pinged;
        pinged.ping();
        timer = runtime.timers.schedule(timeoutMs / 2, () => expire(pinged.replies > replies));
      };
      const connection = address === local?.address ? undefined : this.#connectionTo(address);
      const abandon = connection?.send(request, settle);
      if (connection === undefined) {
        local?.dispatch(request).then((result) => settle(undefined, result), settle);
      }
      let timer =
        connection === undefined || timeoutMs < TELLING_TIMEOUT_MS
          ? runtime.timers.schedule(timeoutMs, () => expire(true))
          : runtime.timers.schedule(timeoutMs / 2, () => ping(connection));
      addAbortListener(signal, abort);
    });
  }

  /** Closes the connection to a node that is no longer called. */
  async forget(address: string): Promise<void> {
    const node = this.#nodes.get(address);
    this.#nodes.delete(address);
    if (node !== undefined) await this.#channels.release(node.channel);
  }

  updateTls(tls: TlsOptions): void {
    this.#channels.updateTls(tls);
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#nodes.clear();
    return this.#channels.close();
  }

  #connectionTo(address: string): Connection {
    let node = this.#nodes.get(address);
    if (node === undefined) {
      node = { channel: this.#channels.open(address) };
      this.#nodes.set(address, node);
    }
    if (node.connection?.takesCalls !== true) {
      const { local, user, isNode } = this.#options;
      node.connection = new Connection(node.channel, local || isNode ? { isNode: true } : { user });
    }
    return node.connection;
  }
}
