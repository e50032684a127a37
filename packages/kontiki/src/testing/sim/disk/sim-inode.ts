import type { SeededRandom } from '../../../common/seeded-random.js';

/** A disk writes each sector atomically. */
export const SECTOR_BYTES = 512;

/** A change to a file's content that has not been fsynced. */
interface Change {
  /** Undefined if the file was truncated or extended to `position`. */
  readonly bytes: Uint8Array | undefined;
  readonly position: number;
}

const NOTHING: Change = { bytes: new Uint8Array(0), position: 0 };

/** A growable buffer, with zeros where nothing was written. */
class Content {
  #bytes = new Uint8Array(0);
  sizeBytes = 0;
  /** The lowest position that has changed since this was last reset. */
  changedFrom = Number.POSITIVE_INFINITY;

  get view(): Uint8Array {
    return this.#bytes.subarray(0, this.sizeBytes);
  }

  apply({ bytes, position }: Change): void {
    if (bytes?.length !== 0) this.changedFrom = Math.min(this.changedFrom, position);
    if (bytes === undefined) this.#resize(position);
    else {
      if (position + bytes.length > this.sizeBytes) this.#resize(position + bytes.length);
      this.#bytes.set(bytes, position);
    }
  }

  #resize(sizeBytes: number): void {
    if (sizeBytes > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(sizeBytes, 2 * this.#bytes.length, SECTOR_BYTES));
      larger.set(this.view);
      this.#bytes = larger;
    } else if (sizeBytes < this.sizeBytes) this.#bytes.fill(0, sizeBytes, this.sizeBytes);
    this.sizeBytes = sizeBytes;
  }
}

/** A file: its visible content, and the content that survives a power failure. */
export class SimInode {
  /** An fsync has failed, so what is not durable by now may never be. */
  hasFailedSync = false;
  readonly #now = new Content();
  readonly #durable = new Content();
  /** Changes that are not durable, oldest first. */
  #changes: Change[] = [];
  /** How many changes have left `#changes` since the start. */
  #settled = 0;

  /** A file whose content is durable. */
  static of(content: Uint8Array): SimInode {
    const inode = new SimInode();
    inode.change(content, 0);
    inode.sync(inode.changeCount);
    return inode;
  }

  get content(): Uint8Array {
    return this.#now.view;
  }

  get sizeBytes(): number {
    return this.#now.sizeBytes;
  }

  /** The content that survives any power failure. */
  get durable(): Uint8Array {
    return this.#durable.view;
  }

  /** The lowest position of `durable` changed since the last call. Supports only one caller. */
  takeDurableChange(): number {
    const { changedFrom } = this.#durable;
    this.#durable.changedFrom = Number.POSITIVE_INFINITY;
    return changedFrom;
  }

  /** Whether all visible content, except trailing zeros, survives any power failure. */
  get isFullyDurable(): boolean {
    let end = this.content.length;
    while (end > 0 && this.content[end - 1] === 0) end--;
    return Buffer.compare(this.content.subarray(0, end), this.durable.subarray(0, end)) === 0;
  }

  /** The total number of changes so far; pass it to `sync` to make all of them durable. */
  get changeCount(): number {
    return this.#settled + this.#changes.length;
  }

  change(bytes: Uint8Array | undefined, position: number): void {
    const change = { bytes, position };
    this.#now.apply(change);
    this.#changes.push(change);
  }

  /** Makes the first `count` changes durable. */
  sync(count: number): void {
    for (const change of this.#take(count)) this.#durable.apply(change);
  }

  /** Makes only the last change durable, not earlier writes. All size changes become durable. */
  syncLast(count: number): void {
    const last = count - 1 - this.#settled;
    for (let at = 0; at <= last; at++) {
      const change = this.#changes[at];
      if (change === undefined || (change.bytes !== undefined && at < last)) continue;
      if (change.bytes === undefined) this.#truncateEarlierWrites(at, change.position);
      this.#durable.apply(change);
      this.#changes[at] = NOTHING;
    }
  }

  /** Discards the parts of earlier writes that lie beyond the file's new end. */
  #truncateEarlierWrites(end: number, sizeBytes: number): void {
    for (let at = 0; at < end; at++) {
      const { bytes, position } = this.#changes[at] ?? NOTHING;
      if (bytes === undefined || position + bytes.length <= sizeBytes) continue;
      const kept = bytes.subarray(0, Math.max(0, sizeBytes - position));
      this.#changes[at] = kept.length === 0 ? NOTHING : { bytes: kept, position };
    }
  }

  /**
   * Simulates a failed fsync as on Linux: the dirty pages are dropped, and the next fsync succeeds
   * without them. The file size is kept.
   */
  failSync(count: number): void {
    this.hasFailedSync = true;
    const kept = Math.max(0, count - this.#settled);
    for (let i = 0; i < kept; i++) {
      const change = this.#changes[i];
      if (change?.bytes === undefined) continue;
      const position = change.position + change.bytes.length;
      this.#changes[i] = { bytes: new Uint8Array(0), position };
    }
  }

  /** Simulates bit rot by flipping a bit in the visible content, and in all that may be durable. */
  rot(position: number, bit: number): void {
    for (const content of [this.#now.view, this.#durable.view]) {
      if (position < content.length) flip(content, position, bit);
    }
    this.#changes = this.#changes.map((change) => {
      const offset = position - change.position;
      if (change.bytes === undefined || offset < 0 || offset >= change.bytes.length) return change;
      const bytes = Uint8Array.from(change.bytes);
      flip(bytes, offset, bit);
      return { bytes, position: change.position };
    });
  }

  /**
   * The file after a power failure now: a prefix of the unsynced changes survives, plus part of the
   * next one. Writes to one file are never reordered.
   */
  afterPowerLoss(random: SeededRandom): SimInode {
    const found = new Content();
    found.apply({ bytes: this.#durable.view.slice(), position: 0 });
    const kept = random.below(this.#changes.length + 1);
    for (const change of this.#changes.slice(0, kept)) found.apply(change);
    const next = this.#changes[kept];
    if (next?.bytes !== undefined) {
      const isAppended = next.position >= found.sizeBytes;
      for (const part of torn(next.bytes, next.position, isAppended, random)) found.apply(part);
    }
    return SimInode.of(found.view.slice());
  }

  #take(count: number): Change[] {
    const taken = this.#changes.splice(0, Math.max(0, count - this.#settled));
    this.#settled += taken.length;
    return taken;
  }
}

function flip(bytes: Uint8Array, position: number, bit: number): void {
  bytes[position] = (bytes[position] ?? 0) ^ (1 << bit);
}

/**
 * A torn write: either the file ends at an arbitrary byte of the write, or it has its new size and
 * keeps its old content from some sector on, since sectors are written atomically.
 */
function torn(
  bytes: Uint8Array,
  position: number,
  isAppended: boolean,
  random: SeededRandom,
): Change[] {
  const cut = random.below(bytes.length + 1);
  if (isAppended && random.chance(50)) return [{ bytes: bytes.subarray(0, cut), position }];
  const written = Math.max(0, cut - ((position + cut) % SECTOR_BYTES));
  return [
    { bytes: bytes.subarray(0, written), position },
    { bytes: new Uint8Array(0), position: position + bytes.length },
  ];
}
