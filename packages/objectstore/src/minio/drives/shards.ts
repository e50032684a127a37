/**
 * Reads one part of an object from its shards. MinIO cuts a part into blocks, and each block into k
 * slices of equal length, the last padded with zeros. A shard is one slice of each block, with a
 * checksum before each.
 */
import { type FileHandle, open } from 'node:fs/promises';
import { inverse, multiply } from '../../model/codec/field.js';
import { sumProducts } from '../../model/codec/kernel.js';
import { isUnreadable, unreadable } from '../report.js';
import { closeInTime, inTime } from './deadline.js';
import { failureOf } from './files.js';
import type { Hashes } from './hashes.js';
import type { SourcePart } from './source.js';
import type { DriveVersion, Erasure } from './xl-meta.js';

const SUM_BYTES = 32;
const OUTPUTS_AT_ONCE = 4;

/** A drive that has a shard of a version. */
export interface Holder {
  /** The folder of the key on that drive. */
  readonly folder: string;
  /** The position of that drive in its set. */
  readonly position: number;
  readonly erasure: Erasure;
  readonly inline: DriveVersion['inline'];
}

type Placement = Pick<Holder, 'position' | 'erasure'>;

const shardOf = ({ position, erasure }: Placement) => erasure.distribution[position] as number;

export const isMislabelled = (one: Placement): boolean => one.erasure.claimedShard !== shardOf(one);

/** Moves a drive to the position whose shard it claims to have. */
export function asLabelled(holder: Holder): Holder {
  return { ...holder, position: holder.erasure.distribution.indexOf(holder.erasure.claimedShard) };
}

export async function* readPart(
  holders: readonly Holder[],
  part: SourcePart,
  hashes: Hashes,
): AsyncGenerator<Uint8Array> {
  if (holders[0] === undefined) throw unreadable('its erasure code does not fit its set of drives');
  const { k, blockBytes } = holders[0].erasure;
  // Like MinIO, this prefers the drives whose labels fit. Data shards need no decoding.
  const shards = holders
    .toSorted(
      (a, b) => Number(isMislabelled(a)) - Number(isMislabelled(b)) || shardOf(a) - shardOf(b),
    )
    .map((holder) => new Shard(holder, part, hashes));
  try {
    for (let block = 0; block * blockBytes < part.size; block++) {
      const size = Math.min(blockBytes, part.size - block * blockBytes);
      const length = Math.ceil(size / k);
      const known = await readSlices(shards, k, block, length);
      if (known.size < k) {
        const what = `only ${known.size} of the ${k} shards that it needs are intact`;
        throw unreadable(`${what}, at byte ${block * blockBytes} of part ${part.number}`);
      }
      for (const [at, slice] of dataSlices(known, length).entries()) {
        if (at * length < size) yield slice.subarray(0, size - at * length);
      }
    }
  } finally {
    await Promise.all(shards.map((shard) => shard.close()));
  }
}

/**
 * Whether the shards prove their content by themselves. The checksum of a slice proves its bytes,
 * but not which object, part, block or shard it belongs to. So in each block a spare slice must be
 * intact, and all must give the same data: a single drive proves nothing. Several data shards also
 * have an order, so each drive's label must fit its position. Parity alone would miss some wrong
 * orders, and copies of a single shard, so such a part must also have slices that differ.
 */
export async function isProvedByShards(
  holders: readonly Holder[],
  parts: readonly SourcePart[],
  hashes: Hashes,
  signal: AbortSignal,
): Promise<boolean> {
  const erasure = holders[0]?.erasure;
  for (const part of parts.filter(({ size }) => size > 0)) {
    if (erasure === undefined || (erasure.k > 1 && holders.some(isMislabelled))) return false;
    const shards = holders.map((holder) => new Shard(holder, part, hashes));
    try {
      if (!(await fitsParity(shards, erasure, part.size, signal))) return false;
    } finally {
      await Promise.all(shards.map((shard) => shard.close()));
    }
  }
  return true;
}

async function fitsParity(
  shards: readonly Shard[],
  { k, blockBytes }: Erasure,
  size: number,
  signal: AbortSignal,
): Promise<boolean> {
  let hasDifference = false;
  for (let block = 0; block * blockBytes < size; block++) {
    signal.throwIfAborted();
    const length = Math.ceil(Math.min(blockBytes, size - block * blockBytes) / k);
    const slices = [...(await readSlices(shards, shards.length, block, length))];
    if (slices.length <= k) return false;
    const known = new Map(slices.slice(0, k));
    const expected = Buffer.allocUnsafe(length);
    for (const [number, spare] of slices.slice(k)) {
      interpolate(known, [number], [expected], length);
      if (!expected.equals(spare)) return false;
    }
    hasDifference ||= slices.some(([, slice]) => !expected.equals(slice));
  }
  return hasDifference || k === 1;
}

/** Up to `k` verified slices of a block, by the numbers of their shards. */
async function readSlices(shards: readonly Shard[], k: number, block: number, length: number) {
  const known = new Map<number, Uint8Array>();
  const untried = [...shards];
  while (known.size < k && untried.length > 0) {
    const next = untried.splice(0, k - known.size);
    const slices = await Promise.all(next.map((shard) => shard.slice(block, length)));
    for (const [at, { number }] of next.entries()) {
      const slice = slices[at];
      if (slice !== undefined) known.set(number, slice);
    }
  }
  return known;
}

/**
 * In MinIO's code, the bytes at one offset of the shards 0, 1, 2 and so on are the values at 0, 1,
 * 2 and so on of one polynomial with k coefficients. Lagrange's formula gives the missing values.
 */
function dataSlices(known: ReadonlyMap<number, Uint8Array>, length: number): Uint8Array[] {
  const slices = Array.from(known, (_, at) => known.get(at) ?? Buffer.allocUnsafe(length));
  const missing = [...slices.keys()].filter((at) => !known.has(at));
  while (missing.length > 0) {
    const wanted = missing.splice(0, OUTPUTS_AT_ONCE);
    const outputs = wanted.map((at) => slices[at] as Uint8Array);
    interpolate(known, wanted, outputs, length);
  }
  return slices;
}

function interpolate(
  known: ReadonlyMap<number, Uint8Array>,
  wanted: readonly number[],
  outputs: Uint8Array[],
  length: number,
): void {
  const terms = [...known].map(([point, bytes]) => ({
    bytes,
    coefficients: wanted.map((at) => weightOf(point, at, known.keys())),
  }));
  sumProducts(terms, outputs, length);
}

function weightOf(point: number, at: number, points: Iterable<number>): number {
  let above = 1;
  let below = 1;
  for (const other of points) {
    if (other === point) continue;
    above = multiply(above, at ^ other);
    below = multiply(below, point ^ other);
  }
  return multiply(above, inverse(below));
}

class Shard {
  readonly number: number;
  readonly #holder: Holder;
  readonly #part: SourcePart;
  readonly #hashes: Hashes;
  readonly #path: string;
  #file: Promise<FileHandle> | undefined;
  #isWhole: Promise<boolean> | undefined;

  constructor(holder: Holder, part: SourcePart, hashes: Hashes) {
    this.number = shardOf(holder);
    this.#holder = holder;
    this.#part = part;
    this.#hashes = hashes;
    this.#path = `${holder.folder}/${holder.erasure.dataFolder}/part.${part.number}`;
  }

  /** Undefined if it is missing or corrupt. The slices of other blocks may still be intact. */
  async slice(block: number, length: number): Promise<Uint8Array | undefined> {
    const { k, blockBytes, fileSums } = this.#holder.erasure;
    const stride = Math.ceil(blockBytes / k);
    const fileSum = fileSums?.get(this.#part.number);
    try {
      if (fileSum !== undefined) {
        this.#isWhole ??= this.#hashes
          .ofFile(fileSum.algorithm, this.#chunks())
          .then((sum) => fileSum.value.equals(sum));
        const slice = (await this.#isWhole) ? await this.#read(block * stride, length) : undefined;
        return slice?.length === length ? slice : undefined;
      }
      const bytes = await this.#read(block * (SUM_BYTES + stride), SUM_BYTES + length);
      const slice = bytes.subarray(SUM_BYTES);
      if (slice.length < length) return undefined;
      return bytes.subarray(0, SUM_BYTES).equals(this.#hashes.ofSlice(slice)) ? slice : undefined;
    } catch (error) {
      if (isUnreadable(error)) return undefined;
      throw error;
    }
  }

  async close(): Promise<void> {
    // A failure to open was reported by the read.
    const opened = this.#file?.catch(() => undefined);
    if (opened !== undefined) await closeInTime(async () => (await opened)?.close());
  }

  async *#chunks(): AsyncGenerator<Buffer> {
    const length = 1024 * 1024;
    for (let offset = 0; ; offset += length) {
      const chunk = await this.#read(offset, length);
      yield chunk;
      if (chunk.length < length) return;
    }
  }

  /** Fewer bytes at the end of the shard. */
  async #read(offset: number, length: number): Promise<Buffer> {
    const { inline } = this.#holder;
    if (inline !== undefined) return inline.subarray(offset, offset + length);
    return await inTime(this.#path, () => this.#readFile(offset, length));
  }

  async #readFile(offset: number, length: number): Promise<Buffer> {
    try {
      this.#file ??= open(this.#path);
      const file = await this.#file;
      const buffer = Buffer.allocUnsafe(length);
      let filled = 0;
      while (filled < length) {
        const { bytesRead } = await file.read(buffer, filled, length - filled, offset + filled);
        if (bytesRead === 0) break;
        filled += bytesRead;
      }
      return buffer.subarray(0, filled);
    } catch (error) {
      throw failureOf(this.#path, error);
    }
  }
}
