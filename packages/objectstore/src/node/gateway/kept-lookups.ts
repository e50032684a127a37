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
 * The lookup of a key has two parts, which are kept separately. The *common part* has the access
 * key and the bucket with their policies, and serves all keys. So a key that is not kept costs the
 * main thread only its own part, however long those policies are.
 *
 * The threads do not read the database. LevelDB's shared handles have one lock for all drives, and
 * a thread that hangs would keep a database open which the member must replace.
 */

import { RecentlyUsed } from '../../common/recently-used.js';
import { areUnchanged, type SeenStamps } from '../../db/row-stamps.js';
import type { OmQueries } from '../../rpc/api/om-api.js';
import type { Channel } from '../../rpc/channel.js';
import type { ControlRequest } from '../../rpc/control/control-protocol.js';
import type { ArgsOf } from '../../rpc/control/service.js';
import type { PlacedBlock } from '../../rpc/datanode/local-blocks.js';
import type { StoreRuntime } from '../../rpc/transport.js';
import type { MainApi, ThreadApi } from './protocol.js';

const MAX_BYTES = 16 * 1024 * 1024;
const MAX_COMMON_BYTES = 8 * 1024 * 1024;
/** Enough for the longest policies of a user and of a bucket, as text and decoded. */
const LARGEST_COMMON_BYTES = 1024 * 1024;
const BARRIER: ControlRequest = { service: 'om', method: 'catchUp', requestId: '', args: {} };

type Args = ArgsOf<OmQueries, 'lookup'>;

interface Kept {
  /** JSON, which is compact, and gives each request objects of its own. */
  readonly text: string;
  readonly seen: SeenStamps;
}

interface Common extends Kept {
  /** The decoded text, which all its requests share. */
  readonly reply: object;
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
const bytesOfCommon = (common: Common): number => bytesOf(common) + common.text.length;

const requestOf = (args: object): ControlRequest => ({
  service: 'om',
  method: 'lookup',
  requestId: '',
  args,
});

export class KeptLookups {
  readonly #options: KeptLookupsOptions;
  readonly #cells: Int32Array;
  /** By their arguments. */
  readonly #kept: RecentlyUsed<Kept>;
  readonly #common: RecentlyUsed<Common>;
  /** The barrier that has not been asked for yet. */
  #nextBarrier: Promise<boolean> | undefined;

  constructor(options: KeptLookupsOptions) {
    this.#options = options;
    this.#cells = new Int32Array(options.stamps);
    const { timers } = options.runtime;
    this.#kept = new RecentlyUsed(MAX_BYTES, bytesOf, timers);
    this.#common = new RecentlyUsed(MAX_COMMON_BYTES, bytesOfCommon, timers, LARGEST_COMMON_BYTES);
  }

  /** Serves a control request for the OM's `lookup`. */
  async lookUp(request: ControlRequest): Promise<unknown> {
    const args = request.args as Args;
    const { volume, bucket, accessKeyId, isAsStored, knownLevel, withoutUsage } = args;
    // The usage of a bucket changes with each upload.
    if (args.key === undefined || !withoutUsage) return await this.#keptOrAsked(request);
    const shared = requestOf({ volume, bucket, accessKeyId, isAsStored, knownLevel, withoutUsage });
    const observe = this.#options.runtime.observeKeptLookup?.(shared);
    const name = JSON.stringify(shared.args);
    const common = this.#keptCommon(name) ?? (await this.#fetchCommon(name, shared.args));
    if (common !== undefined) {
      const own = Object.assign({}, args, { accessKeyId: undefined, withoutBucket: true });
      const reply = await this.#keptOrAsked(requestOf(own));
      // That part has passed a barrier, and is from the state that these stamps describe
      // (spec: O-115d).
      if (areUnchanged(this.#cells, common.seen)) {
        observe?.(common.text);
        return Object.assign({}, common.reply, reply);
      }
    }
    return await this.#keptOrAsked(request);
  }

  #keptCommon(name: string): Common | undefined {
    const kept = this.#common.get(name);
    return kept !== undefined && areUnchanged(this.#cells, kept.seen) ? kept : undefined;
  }

  /** Undefined if stamps cannot show that the reply still holds. */
  async #fetchCommon(name: string, args: unknown): Promise<Common | undefined> {
    const { channel, parse } = this.#options;
    const { result, seen } = await channel.call('lookUp', { args: parse(args), isToKeep: true });
    const common = seen && { text: JSON.stringify(result), seen, reply: result as object };
    if (common !== undefined) this.#common.set(name, common);
    return common;
  }

  async #keptOrAsked(request: ControlRequest): Promise<unknown> {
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
