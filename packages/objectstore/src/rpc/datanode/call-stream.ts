import type { ClientStream, RpcCallOptions, Runtime, StreamListener } from 'kontiki';
import { InFlightMap, isMisrouted, type ReplaceableChannel } from 'kontiki/internal';
import { addAbortListener, removeAbortListener } from '../../common/signals.js';
import { StallWatch } from '../../common/stall-watch.js';
import { messageOf, StoreError } from '../../model/errors.js';
import { encodeRequest } from '../../proto/datanode-request.js';
import { decodeResponse } from '../../proto/datanode-response.js';
import {
  type DatanodeRequest,
  type DatanodeResponse,
  READ_SERVICE_PATH,
  Result,
} from '../../proto/datanode-types.js';
import { refusalOf, unreachable } from './read-errors.js';

export interface CallStreamListener {
  /** No reply has arrived within the timeout. */
  onSilence(): void;
  /** The connection leads to another node than the one that was meant. */
  onMisrouted(): void;
  onEnd(): void;
}

type Settle = (reply: DatanodeResponse | StoreError) => void;

/** A stream to a read port that calls with a single reply share. A trace id matches each reply. */
export class CallStream {
  readonly #target: string;
  readonly #listener: CallStreamListener;
  readonly #pending = new InFlightMap<string, Settle>();
  readonly #stallWatch: StallWatch;
  readonly #stream: ClientStream;
  #state: 'open' | 'draining' | 'ended' = 'open';

  constructor(
    channel: ReplaceableChannel,
    { runtime, timeoutMs }: { readonly runtime: Runtime; readonly timeoutMs: number },
    listener: CallStreamListener,
    options: RpcCallOptions = {},
  ) {
    this.#target = channel.target;
    this.#listener = listener;
    this.#stallWatch = new StallWatch(runtime, timeoutMs, () => {
      this.fail(`no reply within ${timeoutMs} ms`);
      listener.onSilence();
    });
    const events: StreamListener = {
      onMessage: (message) => this.#receive(message),
      onMoveRequested: () => this.drain(),
      onEnd: ({ message }) => {
        this.fail(message);
        if (isMisrouted(message)) listener.onMisrouted();
      },
    };
    this.#stream = channel.openStream(READ_SERVICE_PATH, events, options);
  }

  get takesCalls(): boolean {
    return this.#state === 'open';
  }

  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  call(
    request: DatanodeRequest,
    nodeId: string,
    signal: AbortSignal | undefined,
  ): Promise<DatanodeResponse> {
    return new Promise((resolve, reject) => {
      const { traceId = '', data } = request;
      const head = encodeRequest(request, nodeId);
      const abort = (): void => reject(signal?.reason);
      this.#pending.set(traceId, (reply) => {
        this.#pending.delete(traceId);
        this.#stallWatch.end();
        removeAbortListener(signal, abort);
        if (reply instanceof StoreError) reject(reply);
        else if (reply.result === Result.SUCCESS) resolve(reply);
        else reject(refusalOf(this.#target, reply));
      });
      addAbortListener(signal, abort);
      this.#stallWatch.begin();
      this.#stream.send(data === undefined ? head : [head, data]);
    });
  }

  /** Takes no further call. The stream ends after the reply to the last one. */
  drain(): void {
    if (this.#state !== 'open') return;
    this.#state = 'draining';
    if (this.isIdle) this.fail('the stream is replaced');
    else this.#stream.halfClose();
  }

  /** Ends the stream, and rejects the calls that have no reply yet. */
  fail(why: string): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#stallWatch.cancel();
    this.#stream.cancel();
    for (const settle of [...this.#pending.values()]) settle(unreachable(this.#target, why));
    this.#listener.onEnd();
  }

  #receive(message: Uint8Array): void {
    this.#stallWatch.progress();
    let response: DatanodeResponse;
    try {
      response = decodeResponse(message);
    } catch (error) {
      this.fail(messageOf(error));
      return;
    }
    this.#pending.get(response.traceId ?? '')?.(response);
  }
}
