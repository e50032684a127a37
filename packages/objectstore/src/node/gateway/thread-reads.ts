import type { Runtime } from 'kontiki';
import { InFlightMap } from 'kontiki/internal';
import { RecentlyUsed } from '../../common/recently-used.js';
import type { Channel } from '../../rpc/channel.js';
import type {
  BlockPlace,
  BlockRange,
  LocalBlocks,
  PlacedBlock,
  StoredRef,
} from '../../rpc/datanode/local-blocks.js';
import type { DatanodeApi, ThreadApi } from './protocol.js';

const NOTE_MS = 100;
/** For a larger block, asking for its place costs little beside reading it. */
export const KEPT_BLOCK_BYTES = 2 * 1024 * 1024;
const MAX_KEPT_BYTES = 8 * 1024 * 1024;
const MAX_KEPT_ONCE = 1024;

export interface ThreadReadsOptions {
  readonly channel: Pick<
    Channel<ThreadApi, Pick<DatanodeApi, 'place' | 'read' | 'noteRead'>>,
    'call' | 'notify'
  >;
  readonly runtime: Pick<Runtime, 'timers'>;
  /** As of the main thread's last check. */
  promptDisks(): readonly string[];
}

/** All that the datanode checks before it gives a place (spec: O-19, O-51). */
function nameOf(block: StoredRef): string {
  const { containerId, localId, commitSequenceId, length, digest = 0 } = block;
  const name = `${containerId} ${localId} ${commitSequenceId} ${length} ${digest}`;
  const { wholeLength, shardPlace } = block;
  return wholeLength === undefined ? name : `${name} ${wholeLength} ${shardPlace}`;
}

function bytesOf({ disk, path, slices }: BlockPlace): number {
  return slices.reduce((sum, slice) => sum + 96 + slice[4].length, disk.length + path.length);
}

/**
 * The reads of a gateway thread from the datanode on the main thread. It keeps the places of small
 * blocks that are read whole (spec: O-116).
 */
export class ThreadReads implements LocalBlocks {
  readonly #options: ThreadReadsOptions;
  readonly #kept: RecentlyUsed<BlockPlace>;
  readonly #keptOnce = new InFlightMap<string, BlockPlace>();
  #unnotedBytes = 0;

  constructor(options: ThreadReadsOptions) {
    this.#options = options;
    this.#kept = new RecentlyUsed(MAX_KEPT_BYTES, bytesOf, options.runtime.timers);
  }

  keep(places: readonly PlacedBlock[]): void {
    for (const [block, place] of places) this.#kept.set(nameOf(block), place);
  }

  /** For the next read alone. A scan thus leaves nothing behind for the garbage collector. */
  keepOnce(places: readonly PlacedBlock[]): void {
    // No read follows a lookup whose request is refused, or whose object is not modified.
    if (this.#keptOnce.size >= MAX_KEPT_ONCE) this.#keptOnce.clear();
    for (const [block, place] of places) this.#keptOnce.set(nameOf(block), place);
  }

  place(range: BlockRange): BlockPlace | Promise<BlockPlace | undefined> {
    const { channel, promptDisks } = this.#options;
    const { block, start, end } = range;
    if (start > 0 || end < block.length || end > KEPT_BLOCK_BYTES) {
      return channel.call('place', range);
    }
    const name = nameOf(block);
    const kept = this.#keptOnce.delete(name) ?? this.#kept.get(name);
    if (kept !== undefined && promptDisks().includes(kept.disk)) return kept;
    return channel.call('place', range).then((place) => {
      if (place !== undefined) this.#kept.set(name, place);
      return place;
    });
  }

  /** A reader asks for this when a place has failed it, so the next one gets a new place. */
  async read(range: BlockRange): Promise<Uint8Array> {
    this.#kept.delete(nameOf(range.block));
    return (await this.#options.channel.call('read', range)).attached;
  }

  noteRead(bytes: number): void {
    if (this.#unnotedBytes === 0) this.#options.runtime.timers.schedule(NOTE_MS, this.#note, true);
    this.#unnotedBytes += bytes;
  }

  readonly #note = (): void => {
    this.#options.channel.notify('noteRead', { bytes: this.#unnotedBytes });
    this.#unnotedBytes = 0;
  };
}
