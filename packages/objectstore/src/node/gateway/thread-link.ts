/** The main thread's hold on one gateway thread. */
import type { Socket } from 'node:net';
import type { Runtime } from 'kontiki';
import type { Load } from 'kontiki/internal';
import { StoreError } from '../../model/errors.js';
import { Channel, type Handlers } from '../../rpc/channel.js';
import { DatanodeHost, type LocalDatanode } from './datanode-host.js';
import type { ThreadHandle, ThreadPlatform } from './platform.js';
import type {
  Certificates,
  Conditions,
  DatanodeApi,
  MainApi,
  ThreadApi,
  ThreadSetup,
} from './protocol.js';

/** A thread that is `ended` may still run, but nothing that it says is heard. */
export type ThreadState = 'starting' | 'serving' | 'retiring' | 'closing' | 'ended';

export interface ThreadLinkOptions {
  readonly platform: Pick<ThreadPlatform, 'start'>;
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly setup: ThreadSetup;
  readonly handlers: Handlers<Omit<MainApi, keyof DatanodeApi>>;
  datanode(): LocalDatanode | undefined;
  /** It has ended in this state, with the cause unless it was asked to. */
  onEnd(state: ThreadState, failure: unknown): void;
  onExit(): void;
}

/** After so many checks without a reply, a thread gets no new connections. */
const SILENT_CHECKS = 2;

export class ThreadLink {
  readonly row: number;
  /** Resolves when it serves, or has ended. */
  readonly started: Promise<void>;
  readonly exited: Promise<void>;
  readonly #options: ThreadLinkOptions;
  readonly #datanode: DatanodeHost;
  readonly #handle: ThreadHandle;
  readonly #channel: Channel<MainApi, ThreadApi>;
  #state: ThreadState = 'starting';
  #load: Load = { busy: 0, requests: 0, connections: 0 };
  /** The connections that it was given since it has reported its load. */
  #given = 0;
  #isAsked = false;
  #missedChecks = 0;

  /** Throws if no thread can be started. */
  constructor(options: ThreadLinkOptions) {
    const { platform, runtime, setup, handlers } = options;
    this.#options = options;
    this.row = setup.row;
    this.#datanode = new DatanodeHost(options.datanode, (loanId) =>
      this.#channel.notify('takeBack', { loanId }),
    );
    let onExit = (): void => undefined;
    this.exited = new Promise((resolve) => {
      onExit = resolve;
    });
    this.#handle = platform.start({
      onMessage: (batch) => this.#channel.receive(batch),
      onExit: (error) => {
        this.end(error ?? new Error('it has exited'));
        options.onExit();
        onExit();
      },
    });
    this.#channel = new Channel<MainApi, ThreadApi>({
      post: this.#handle.post,
      timers: runtime.timers,
      handlers: { ...handlers, ...this.#datanode.handlers },
      onFailure: (error) => this.end(error),
    });
    this.started = this.#orEnd(this.#channel.call('start', { attached: setup }), () => {
      this.#state = 'serving';
      this.#missedChecks = 0;
    });
  }

  get state(): ThreadState {
    return this.#state;
  }

  get load(): Load {
    return this.#load;
  }

  get connections(): number {
    return this.#load.connections + this.#given;
  }

  /** Checks are counted, and not seconds, so that a pause of the process is not held against it. */
  get missedChecks(): number {
    return this.#missedChecks;
  }

  get isAvailable(): boolean {
    return this.#state === 'serving' && this.#missedChecks < SILENT_CHECKS;
  }

  check(conditions: Conditions, shed: number): void {
    if (this.#isAsked || (this.#state !== 'serving' && this.#state !== 'retiring')) {
      this.#missedChecks++;
      return;
    }
    this.#isAsked = true;
    const given = this.#given;
    const wasRetiring = this.#state === 'retiring';
    void this.#orEnd(this.#channel.call('check', { ...conditions, shed }), (load) => {
      this.#isAsked = false;
      this.#missedChecks = 0;
      this.#load = load;
      this.#given -= given;
      if (wasRetiring && load.connections === 0) this.close();
    });
  }

  /** Throws if the socket cannot be moved. */
  give(socket: Socket): void {
    this.#channel.move('adopt', socket);
    this.#given++;
  }

  /** A thread that refuses them ends, and its successor starts with them. */
  updateTls(attached: Certificates): void {
    void this.#orEnd(this.started.then(() => this.#channel.call('updateTls', { attached })));
  }

  /** It closes once its clients have left. */
  retire(): void {
    this.#state = 'retiring';
    void this.#orEnd(this.#channel.call('retire', {}));
  }

  /** Lets its requests finish. */
  close(): void {
    if (this.#state === 'starting') this.end(undefined);
    if (this.#state === 'closing' || this.#state === 'ended') return;
    this.#state = 'closing';
    void this.#orEnd(this.#channel.call('close', {}), () => this.end(undefined));
  }

  end(failure: unknown): void {
    const state = this.#state;
    if (state === 'ended') return;
    this.#state = 'ended';
    this.#missedChecks = 0;
    this.#channel.close(new StoreError('Closed', 'the gateway thread has ended'));
    this.#datanode.close();
    this.#handle.kill();
    this.#options.onEnd(state, failure);
  }

  #orEnd<Result>(call: Promise<Result>, next?: (result: Result) => void): Promise<void> {
    return call.then(
      (result) => (this.#state === 'ended' ? undefined : next?.(result)),
      (error) => this.end(error),
    );
  }
}
