/** Reads the inputs of a batch of stripes with few and long reads, and verifies nothing. */
import { allFinished } from '../../common/tasks.js';
import type { Environment } from '../environment.js';
import { placeOf } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import { storedBytesOf } from '../storage/rows.js';
import type { PackPrefetch } from './pack-prefetch.js';
import type { Stripe } from './stripe-plan.js';

export interface ReadStripe extends Stripe {
  /** By piece. That of a shorter piece may be shorter than the stripe, or empty. */
  readonly known: Map<number, Uint8Array>;
  /** In the first stripe of a piece: the trailer of its keeper, if that has one. */
  trailer?: Buffer;
}

interface Range {
  readonly start: number;
  readonly end: number;
  take(bytes: Buffer): void;
}

/** One read, which covers several ranges of a file and the gaps between them. */
interface Run {
  readonly path: string;
  readonly start: number;
  end: number;
  readonly ranges: Range[];
}

/** One batch reads up to so many unneeded bytes from each source, where that saves reads. */
const MAX_GAP_BYTES = 2 * 1024 * 1024;
const NO_BYTES = new Uint8Array(0);

/** Reads stripes into one buffer. A result is a view of it, and is valid until the next read. */
export class StripeReader {
  readonly #files: Environment['files'];
  readonly #prefetch: Pick<PackPrefetch, 'read'>;
  #buffer = Buffer.alloc(0);

  constructor(files: Environment['files'], prefetch: Pick<PackPrefetch, 'read'>) {
    this.#files = files;
    this.#prefetch = prefetch;
  }

  /** After a rejection it must not be used again, since a read that has timed out may continue. */
  async read(batch: readonly Stripe[]): Promise<ReadStripe[]> {
    const stripes = batch.map(({ planned, start, end }) => ({
      planned,
      start,
      end,
      known: new Map(),
    }));
    const bySource = [...rangesOf(stripes)].map(([{ disk }, ranges]) => ({
      disk,
      runs: runsOf(ranges),
    }));
    const all = bySource.flatMap(({ runs }) => runs);
    const total = all.reduce((sum, { start, end }) => sum + end - start, 0);
    if (this.#buffer.length < total) this.#buffer = Buffer.allocUnsafeSlow(Math.ceil(1.25 * total));
    const packs = packsOf(batch);
    let used = 0;
    const readInOrder = async (runs: readonly Run[]): Promise<void> => {
      for (const { path, start, end, ranges } of runs) {
        if (packs.has(path)) await this.#prefetch.read(path);
        const bytes = this.#buffer.subarray(used, used + end - start);
        used += bytes.length;
        bytes.fill(0, await this.#files.read(path, bytes, start));
        for (const range of ranges)
          range.take(bytes.subarray(range.start - start, range.end - start));
      }
    };
    await allFinished(
      bySource.map(
        ({ disk, runs }) => disk?.rebuildTurns.run(() => readInOrder(runs)) ?? readInOrder(runs),
      ),
    );
    return stripes;
  }
}

/** The paths of the packs of which the rebuild will need most bytes. */
function packsOf(batch: readonly Stripe[]): Set<string> {
  const paths = new Set<string>();
  for (const { source, row, isPackSource } of batch.flatMap(({ planned }) => planned.inputs)) {
    if (isPackSource && row.record !== undefined) paths.add(source.packs.pathOf(row.record[0]));
  }
  return paths;
}

/** By source, and then by file. */
function rangesOf(stripes: readonly ReadStripe[]): Map<Container, Map<string, Range[]>> {
  const bySource = new Map<Container, Map<string, Range[]>>();
  for (const stripe of stripes) {
    const { planned, start, known } = stripe;
    for (const input of planned.inputs) {
      const { source, piece, row } = input;
      const [path, offset] = placeOf(source, row);
      const byFile = bySource.get(source) ?? new Map<string, Range[]>();
      const ranges = byFile.get(path) ?? [];
      bySource.set(source, byFile.set(path, ranges));
      const add = (from: number, to: number, take: Range['take']): void => {
        if (from < to) ranges.push({ start: offset + from, end: offset + to, take });
      };
      known.set(piece, NO_BYTES);
      add(start, Math.min(stripe.end, row.length), (bytes) => known.set(piece, bytes));
      if (start > 0 || input !== planned.keeper) continue;
      add(row.length, storedBytesOf(row), (bytes) => {
        stripe.trailer = bytes;
      });
    }
  }
  return bySource;
}

function runsOf(byFile: ReadonlyMap<string, Range[]>): Run[] {
  const runs: Run[] = [];
  let gapBytesLeft = MAX_GAP_BYTES;
  for (const [path, ranges] of byFile) {
    let run: Run | undefined;
    for (const range of ranges.sort((a, b) => a.start - b.start)) {
      const gap = Math.max(0, range.start - (run?.end ?? 0));
      if (run !== undefined && gap <= gapBytesLeft) gapBytesLeft -= gap;
      else {
        run = { path, start: range.start, end: range.end, ranges: [] };
        runs.push(run);
      }
      run.end = Math.max(run.end, range.end);
      run.ranges.push(range);
    }
  }
  return runs;
}
