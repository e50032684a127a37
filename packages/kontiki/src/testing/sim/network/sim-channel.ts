import { local } from '../../../rpc/memory/stream.js';
import { StreamSet } from '../../../rpc/memory/stream-set.js';
import {
  type CallOptions,
  type ChannelLoad,
  type ChannelOptions,
  type ChannelState,
  type ClientStream,
  NO_CERTIFICATE,
  type OutgoingMessage,
  type PendingCall,
  type RpcChannel,
  type RpcStatus,
  StatusCode,
  type StreamListener,
} from '../../../rpc/transport.js';
import { UnaryCallListener } from '../../../rpc/unary.js';
import type { SimProcess } from '../time/sim-process.js';
import { Connection } from './link.js';
import type { SimNetwork } from './sim-network.js';
import { SimStream } from './sim-stream.js';

/** A channel from a process to an address of a simulated network. */
export class SimChannel implements RpcChannel {
  readonly target: string;
  readonly #process: SimProcess;
  readonly #options: ChannelOptions;
  readonly #network: SimNetwork;
  readonly #streams: StreamSet;
  readonly #onDone: (() => void)[] = [];
  #connection: Connection | undefined;
  #isUsed = false;
  #isClosed = false;
  #isDone = false;

  constructor(target: string, process: SimProcess, options: ChannelOptions, network: SimNetwork) {
    this.target = target;
    this.#process = process;
    this.#options = options;
    this.#network = network;
    this.#streams = new StreamSet(process.timers);
  }

  get state(): ChannelState {
    if (this.#isClosed) return 'closed';
    const address = this.#network.resolve(this.#process.host, this.target);
    return this.#isUsed && this.#network.find(address) !== undefined ? 'ready' : 'idle';
  }

  /** @internal */
  get load(): ChannelLoad | undefined {
    return this.#network.loadOf?.(this, this.#process);
  }

  openStream(path: string, listener: StreamListener, call: CallOptions = {}): ClientStream {
    this.#isUsed = true;
    const { limits } = this.#options;
    const peer = { remoteAddress: `${this.#process.host}:0`, ...NO_CERTIFICATE };
    const address = this.#network.resolve(this.#process.host, this.target);
    if (this.#connection?.isLost !== false) {
      this.#connection = new Connection(address, this.#network.loop.nowUs);
    }
    const stream = new SimStream({
      connection: this.#connection,
      loop: this.#network.loop,
      client: this.#process,
      links: this.#network.linksOf(this.#process.host, address),
      limits,
      listener,
      call,
      peer,
      path,
      observe: this.#network.observe,
      observeSent: this.#network.observeSent,
    });
    if (this.#isClosed) this.#refuse(stream, 'channel closed');
    else {
      this.#streams.add(stream.ends.client);
      this.#network.connect(stream, address, path, {
        timeoutMs: call.timeoutMs,
        limits,
        refuse: (reason) => this.#refuse(stream, reason),
      });
    }
    return stream.client;
  }

  call(
    path: string,
    request: OutgoingMessage,
    options: CallOptions,
    callback: (status: RpcStatus, reply: Uint8Array | undefined) => void,
  ): PendingCall {
    const call = new UnaryCallListener(callback);
    call.start(this.openStream(path, call, options), request);
    return call;
  }

  resetBackoff(): void {
    // Nothing to do: every call connects immediately.
  }

  close(graceMs: number, done?: () => void): void {
    this.#isClosed = true;
    if (done !== undefined) {
      if (this.#isDone) this.#process.timers.enqueue(done);
      else this.#onDone.push(done);
    }
    if (this.#isDone) return;
    this.#streams.close(graceMs, `${this.target}: channel closed`, () => {
      this.#isDone = true;
      for (const callback of this.#onDone.splice(0)) callback();
    });
  }

  #refuse(stream: SimStream, reason: string): void {
    stream.connection.isLost = true;
    const status = {
      ...local(StatusCode.UNAVAILABLE, `${this.target}: ${reason}`),
      cause: new Error(reason),
    };
    this.#network.loop.after(0, 'turn', this.#process, () => stream.leave(status));
  }
}
