/**
 * The lookups of a gateway thread at its own node's member of the OM (spec: O-115).
 *
 * The main thread answers each lookup once, and sends the stamps of the rows that it has read. The
 * thread keeps the reply. To use it again, it first has the member pass a barrier, as every query
 * does, and then finds the stamps unchanged. The reply is then what the member would answer now,
 * from a state with every write that had ended when the request arrived. All requests of one tick
 * share their barrier, so the main thread works once for all of them. In every other case it gets
 * the lookup itself.
 *
 * The threads do not read the database. LevelDB's shared handles have one lock for all drives, and
 * a thread that hangs would keep a database open which the member must replace.
 */

import { RecentlyUsed } from '../../common/recently-used.js';
import { areUnchanged, type SeenStamps } from '../../db/row-stamps.js';
import type { Channel } from '../../rpc/channel.js';
import type { ControlRequest } from '../../rpc/control/control-protocol.js';
import type { PlacedBlock } from '../../rpc/datanode/local-blocks.js';
import type { StoreRuntime } from '../../rpc/transport.js';
import type { MainApi, ThreadApi } from './protocol.js';

const MAX_BYTES = 16 * 1024 * 1024;
const BARRIER: ControlRequest = { service: 'om', method: 'catchUp', requestId: '', args: {} };

interface Kept {
  /** JSON, which is compact, and gives each request objects of its own. */
  readonly text: string;
  readonly seen: SeenStamps;
}

export interface KeptLookupsOptions {
  readonly channel: Pick<Channel<ThreadApi, Pick<MainApi, 'control' | 'lookUp'>>, 'call' | 'flush'>;
  readonly runtime: Pick<StoreRuntime, 'timers' | 'observeKeptLookup'>;
  /** The memory of the OM's `RowStamps`. */
  readonly stamps: ArrayBufferLike;
  /** Checks the arguments of a lookup, which the main thread then need not do. */
  parse(args: unknown): unknown;
  onPlaces(places: readonly PlacedBlock[], isKept: boolean): void;
}

const bytesOf = ({ text, seen }: Kept): number => text.length + 8 * seen.length;

export class KeptLookups {
  readonly #options: KeptLookupsOptions;
  readonly #cells: Int32Array;
  /** By their arguments. */
  readonly #kept: RecentlyUsed<Kept>;
  /** The barrier that has not been asked for yet. */
  #nextBarrier: Promise<boolean> | undefined;

  constructor(options: KeptLookupsOptions) {
    this.#options = options;
    this.#cells = new Int32Array(options.stamps);
    this.#kept = new RecentlyUsed(MAX_BYTES, bytesOf, options.runtime.timers);
  }

  /** Serves a control request for the OM's `lookup`. */
  async lookUp(request: ControlRequest): Promise<unknown> {
    const { channel, runtime, onPlaces } = this.#options;
    const { args } = request;
    const name = JSON.stringify(args);
    const kept = this.#kept.get(name);
    // The first look at the stamps only saves a barrier.
    if (kept !== undefined && areUnchanged(this.#cells, kept.seen)) {
      const observe = runtime.observeKeptLookup?.(request);
      const hasPassed = await this.#barrier();
      if (hasPassed && areUnchanged(this.#cells, kept.seen)) {
        observe?.(kept.text);
        return JSON.parse(kept.text);
      }
    }
    const { result, seen, places } = await channel.call('lookUp', {
      args: this.#options.parse(args),
      isToKeep: kept !== undefined || this.#kept.admits(),
    });
    if (seen !== undefined) this.#kept.set(name, { text: JSON.stringify(result), seen });
    else if (kept !== undefined) this.#kept.delete(name);
    if (places !== undefined) onPlaces(places, seen !== undefined);
    return result;
  }

  /** A barrier that begins after this call. False if the member cannot pass it. */
  #barrier(): Promise<boolean> {
    const { channel, runtime } = this.#options;
    this.#nextBarrier ??= new Promise((resolve) => {
      runtime.timers.defer(() => {
        this.#nextBarrier = undefined;
        channel.call('control', BARRIER).then(
          () => resolve(true),
          // The lookups that follow meet the same failure, and report it.
          () => resolve(false),
        );
        channel.flush();
      });
    });
    return this.#nextBarrier;
  }
}
