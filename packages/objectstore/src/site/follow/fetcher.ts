/** Finds a block of this store for each block of some rows, and fetches those that it lacks. */
import { loopSize } from '../../common/loop-size.js';
import { inParallel } from '../../common/tasks.js';
import { readEach } from '../../db/load-many.js';
import { NEVER_WRITTEN } from '../../model/blocks.js';
import { StoreError } from '../../model/errors.js';
import type { FetchedBlock } from '../../om/site/commands.js';
import { findCopied } from '../../om/site/copied.js';
import type { Place } from '../../om/state/site-tables.js';
import type { StoredBlock } from '../../om/state/tables.js';
import type { WrittenData } from '../../rpc/api/om-api.js';
import { type CopiedBlock, PIECE_BYTES, piecesOf } from '../format/contents.js';
import type { Copy } from '../format/copy.js';
import { unlessDamaged } from '../format/points.js';
import type { Session } from '../session.js';

/** Blocks of one pack that are less than this apart are fetched in one request. */
const GAP_BYTES = 256 * 1024;
const SMALL_RUN_BYTES = 1024 * 1024;
const RUNS_AT_ONCE = { small: 16, large: 3 };
const WRITES_AT_ONCE = 32;
const BLOCKS_PER_CALL = loopSize(512, 2);

/** Blocks that are near each other in a pack, or one block that has several packs. */
interface Run {
  readonly places: Place[];
  readonly start: number;
  end: number;
}

function runsOf(places: readonly Place[]): Run[] {
  const sorted = places.toSorted((a, b) => (a[1] === b[1] ? a[2] - b[2] : a[1] < b[1] ? -1 : 1));
  const runs: Run[] = [];
  for (const place of sorted) {
    const [, pack, start, length] = place;
    const run = runs.at(-1);
    if (run?.places[0]?.[1] === pack && start - run.end <= GAP_BYTES) {
      run.places.push(place);
      run.end = Math.max(run.end, start + length);
    } else runs.push({ places: [place], start, end: start + length });
  }
  return runs;
}

function storedBlockOf({ blocks }: WrittenData): StoredBlock {
  const [block] = blocks;
  if (block === undefined || blocks.length > 1) {
    throw new StoreError('Internal', 'a fetched block was not written as one block');
  }
  const { containerId, localId, length, commitSequenceId, digest } = block;
  const stored = [containerId, localId, length, commitSequenceId] as const;
  return digest === undefined ? stored : [...stored, digest];
}

/** Serves one batch of rows, which must be staged before the next batch begins. */
export class Fetcher {
  readonly #session: Session;
  readonly #copy: Copy;
  readonly #byName = new Map<string, StoredBlock>();
  #written: FetchedBlock[] = [];
  #adoptedMs: number;

  constructor(session: Session, copy: Copy) {
    this.#session = session;
    this.#copy = copy;
    this.#adoptedMs = session.deps.runtime.clock.nowMs();
  }

  /** Whether the pack of this block is missing or corrupt. Call it after `blocksFor`. */
  isUnfetched([, place]: CopiedBlock): boolean {
    return typeof place !== 'string' && !this.#byName.has(place[0]);
  }

  async blocksFor(wanted: readonly CopiedBlock[]): Promise<StoredBlock[]> {
    const places = wanted.flatMap(([, place]) => (typeof place === 'string' ? [] : [place]));
    const missing = await this.#findOwn([...new Map(places.map((one) => [one[0], one])).values()]);
    const runs = runsOf(missing);
    const isSmall = ({ start, end }: Run): boolean => end - start <= SMALL_RUN_BYTES;
    const fetch = (run: Run) => this.#fetch(run);
    await inParallel(runs.filter(isSmall), RUNS_AT_ONCE.small, fetch);
    await inParallel(
      runs.filter((run) => !isSmall(run)),
      RUNS_AT_ONCE.large,
      fetch,
    );
    const blocks: StoredBlock[] = [];
    for (const [length, place] of wanted) {
      const own = typeof place === 'string' ? undefined : this.#byName.get(place[0]);
      // The digest is that of the whole block, of which a synced file may use only a part.
      if (own !== undefined)
        blocks.push(own[2] === length ? own : [own[0], own[1], length, own[3]]);
      else blocks.push(await this.#withoutBytes(length, place === 'lost' ? place : 'lacking'));
    }
    await this.#adopt();
    return blocks;
  }

  /** Returns the places of the blocks that this store does not have. */
  async #findOwn(places: readonly Place[]): Promise<Place[]> {
    const found = await this.#session.host.read((reader) =>
      readEach(places, ([name]) => findCopied(reader, name)),
    );
    const moved: [StoredBlock, Place][] = [];
    const missing = places.filter((place, at) => {
      const own = found[at];
      if (own === undefined) return true;
      this.#byName.set(place[0], own.block);
      // After a promotion, this store need not send again what the primary has sent again.
      if (own.place[1] !== place[1]) moved.push([own.block, place]);
      return false;
    });
    if (moved.length > 0) await this.#session.log('notePlaces', { places: moved });
    return missing;
  }

  async #fetch({ places, start, end }: Run): Promise<void> {
    const [first] = places as [Place];
    await this.#session.step();
    if (first[3] > PIECE_BYTES) {
      await this.#write(first, this.#pieces(first)).catch(unlessDamaged);
      return;
    }
    const bytes = await this.#copy.readPack({ pack: first[1], start, end }).catch(unlessDamaged);
    if (bytes === undefined) {
      // A flipped bit costs only the blocks of its segment.
      const half = Math.floor(places.length / 2);
      const halves = half === 0 ? [] : [places.slice(0, half), places.slice(half)];
      for (const run of halves.flatMap(runsOf)) await this.#fetch(run);
      return;
    }
    this.#session.movedBytes += bytes.length;
    await inParallel(places, WRITES_AT_ONCE, (place) =>
      this.#write(place, bytes.subarray(place[2] - start, place[2] - start + place[3])),
    );
  }

  async *#pieces(place: Place): AsyncGenerator<Uint8Array> {
    for (const piece of piecesOf(place)) {
      const bytes = await this.#copy.readPack(piece);
      this.#session.movedBytes += bytes.length;
      yield bytes;
    }
  }

  async #write(place: Place, bytes: Uint8Array | AsyncIterable<Uint8Array>): Promise<void> {
    const { deps, signal } = this.#session;
    const options = { signal, expectedBytes: place[3], blockBytes: place[3] + 1 };
    const data = await deps.data.write(bytes, options);
    this.#byName.set(place[0], storedBlockOf(data));
    await this.#add([data, place]);
  }

  /** A read of this block fails at once, and `fsck` names its key, as with any lost block. */
  async #withoutBytes(length: number, why: 'lacking' | 'lost'): Promise<StoredBlock> {
    const lease = await this.#session.host.om.call('leaseBlocks', { count: 1 });
    const { leaseId, containerId, firstLocalId: localId } = lease;
    const blocks = [{ containerId, localId, length, commitSequenceId: 0 }];
    const data = { size: length, leaseId, blocks };
    await this.#add([data, why]);
    return [containerId, localId, length, NEVER_WRITTEN];
  }

  /** A lease ends after some minutes, so its blocks do not wait for the end of the batch. */
  async #add(block: FetchedBlock): Promise<void> {
    const waitedMs = this.#session.deps.runtime.clock.nowMs() - this.#adoptedMs;
    const isLarge = block[0].size > SMALL_RUN_BYTES;
    if (this.#written.push(block) >= BLOCKS_PER_CALL || isLarge || waitedMs > 1000)
      await this.#adopt();
  }

  async #adopt(): Promise<void> {
    const blocks = this.#written;
    this.#written = [];
    this.#adoptedMs = this.#session.deps.runtime.clock.nowMs();
    if (blocks.length > 0) await this.#session.log('adoptBlocks', { blocks });
  }
}
