import {
  type DataStreamOutput,
  type RaftClient,
  RoutingTable,
  type Runtime,
  type Timer,
} from 'kontiki';

/** Larger packets save little more, and a server holds one for each connection. */
export const PACKET_BYTES = 2 * 1024 * 1024;

export interface StreamLegOptions {
  readonly client: Pick<RaftClient, 'dataStream'>;
  readonly timers: Runtime['timers'];
  readonly members: readonly string[];
  readonly header: Uint8Array;
  /** The packets. Each is in use until the next is taken. */
  readonly slices: AsyncIterable<readonly Uint8Array[]>;
  /** See `Route`. */
  readonly stallMs: number | undefined;
  readonly signal: AbortSignal | undefined;
  /** `takers` is empty while the bytes may only have reached a buffer of this process. */
  onProgress(takers: readonly string[]): void;
}

/** One data stream of a block, which its members pass on to each other. */
export class StreamLeg {
  readonly members: readonly string[];
  state: 'running' | 'done' | 'failed' = 'running';
  error: unknown;
  /** Resolves when the state has changed. */
  readonly ended: Promise<void>;
  readonly #options: StreamLegOptions;
  readonly #output: DataStreamOutput;
  #sentBytes = 0;
  #timer: Timer | undefined;

  constructor(options: StreamLegOptions) {
    const { client, members, header, signal, stallMs } = options;
    this.members = members;
    this.#options = options;
    this.#output = client.dataStream().stream(header, {
      routingTable: RoutingTable.chain(members),
      ...(signal !== undefined && { signal }),
      packetBytes: PACKET_BYTES,
      sendsAhead: true,
      // PutBlock makes the bytes durable, and commits them.
      sync: false,
      commit: false,
    });
    this.ended = new Promise((resolve) => {
      const end = (state: 'done' | 'failed', error?: unknown): void => {
        if (this.state !== 'running') return;
        this.state = state;
        this.error = error;
        this.#timer?.cancel();
        resolve();
      };
      this.#output.on('error', (error) => end('failed', error));
      this.#send().then(
        () => end('done'),
        (error) => end('failed', error),
      );
    });
    if (stallMs !== undefined) this.#watch(stallMs);
  }

  /**
   * Its socket may still hold buffers that get other contents afterwards. That does no harm, since
   * a member keeps only bytes that match the checksums of a PutBlock.
   */
  abandon(why: string): void {
    if (this.state === 'running') this.#output.destroy(new Error(why));
  }

  async #send(): Promise<void> {
    const output = this.#output;
    try {
      for await (const slice of this.#options.slices) {
        if (output.destroyed) break;
        for (const part of slice) this.#sentBytes += part.length;
        await new Promise((done) => {
          output.cork();
          for (const part of slice) output.write(part, part === slice.at(-1) ? done : undefined);
          output.uncork();
        });
        if (output.destroyed) break;
        this.#options.onProgress(output.bytesAcknowledged > 0 ? this.members : []);
      }
    } finally {
      await output.close();
    }
    this.#options.onProgress(this.members);
  }

  #watch(stallMs: number): void {
    const { bytesAcknowledged } = this.#output;
    const isWaiting = this.#sentBytes > bytesAcknowledged;
    this.#timer = this.#options.timers.schedule(isWaiting ? stallMs : stallMs / 4, () => {
      const isStalled = isWaiting && this.#output.bytesAcknowledged === bytesAcknowledged;
      if (isStalled) this.abandon(`no packet was acknowledged within ${Math.round(stallMs)} ms`);
      else this.#watch(stallMs);
    });
  }
}
