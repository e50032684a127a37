/**
 * The names of a copy's files. No name is written with two contents.
 *
 *   format, format-spare                    the copy's id, and a check of its key; not encrypted
 *   histories/NUMBER-RANDOM                 one for each store that has written, in their order
 *   dropped/HISTORY                         the operator has given up that history
 *   points/HISTORY/NUMBER-PARENT-AT-WRITTEN a point; PARENT is 0 for a base
 *   rows/SERIES/NUMBER                      rows of a point, in the order of their keys
 *   packs/SERIES/NUMBER                     blocks
 *   probes/TIME-RANDOM                      what `site set` has written to try the target
 *
 * A series is TIME-RANDOM, and belongs to one leader. A listing thus shows the chains of points
 * and the age of all files, and a set of millions of files takes little memory.
 */
import type { Random } from '../../model/sealing.js';

export const FORMAT_FILE = 'format';
/** No file can be opened without the copy's id, so two files have it. */
export const FORMAT_FILES = [FORMAT_FILE, 'format-spare'] as const;
export const FILES_IN_SERIES = 4096;
const SERIES_MS = 86_400_000;

export interface Point {
  readonly file: string;
  readonly history: string;
  readonly number: number;
  /** The number of the point on which it builds, or 0. */
  readonly parent: number;
  /** It has no change that was made after this time. */
  readonly atMs: number;
  readonly writtenMs: number;
}

export const randomName = (random: Random): string => Buffer.from(random.bytes(6)).toString('hex');
const padded = (number: number): string => String(number).padStart(10, '0');

export const isHistory = (text: string): boolean => /^\d{4}-[0-9a-f]{12}$/.test(text);

/** A later history has a name that sorts later. */
export function historyAfter(latest: string | undefined, random: Random): string {
  const number = Number.parseInt(latest ?? '0', 10) + 1;
  return `${String(number).padStart(4, '0')}-${randomName(random)}`;
}

/** It sorts before the file of the point with this number, and after all earlier ones. */
export const beforePoint = (history: string, number: number): string =>
  `points/${history}/${padded(number)}`;

export function pointNamed(point: Omit<Point, 'file'>): Point {
  const { history, number, parent, atMs, writtenMs } = point;
  return { ...point, file: [beforePoint(history, number), parent, atMs, writtenMs].join('-') };
}

export function parsePoint(file: string): Point | undefined {
  const match = /^points\/([\w-]+)\/(\d{10})-(\d{1,10})-(\d{1,15})-(\d{1,15})$/.exec(file);
  const [number = 0, parent = 0, atMs = 0, writtenMs = 0] = match?.slice(2).map(Number) ?? [];
  const history = match?.[1];
  if (history === undefined || parent >= number) return undefined;
  return { file, history, number, parent, atMs, writtenMs };
}

/** A pack or a file of rows, as `SERIES/NUMBER`. The two kinds never share a number. */
export function splitId(id: string): readonly [series: string, number: number] {
  const slash = id.indexOf('/');
  return [id.slice(0, slash), Number(id.slice(slash + 1))];
}

/** The id in the name of a pack or a file of rows. */
export function idIn(name: string): string | undefined {
  const id = /^(?:packs|rows)\/([0-9a-z]{1,11}-[0-9a-f]{12}\/(?:0|[1-9]\d{0,3}))$/.exec(name)?.[1];
  return id !== undefined && splitId(id)[1] < FILES_IN_SERIES ? id : undefined;
}

/** When the file's series began. The file was written later, or at that time. */
export const seriesTimeOf = (id: string): number => Number.parseInt(id, 36);

export function idAfter(id: string, count: number): string {
  const [series, number] = splitId(id);
  return `${series}/${number + count}`;
}

/** Gives out the ids of one writer's files. */
export class FileIds {
  readonly #random: Random;
  readonly #now: () => number;
  #floorMs: number;
  #series: string | undefined;
  #next = 0;
  #fresh = new Set<string>();

  /** No series gets a time before `floorMs`, whatever the clock says (spec: O-204). */
  constructor(random: Random, now: () => number, floorMs: number) {
    this.#random = random;
    this.#now = now;
    this.#floorMs = floorMs;
  }

  /** Ends the present series. Returns a time that all later series reach. */
  restart(): number {
    this.#floorMs = Math.max(this.#floorMs, this.#now());
    this.#series = undefined;
    this.#fresh = new Set();
    return this.#floorMs;
  }

  /** Whether this id was given out since the last `restart`. */
  isFresh(id: string): boolean {
    return this.#fresh.has(splitId(id)[0]);
  }

  /** The first of `count` consecutive ids. */
  take(count = 1): string {
    const nowMs = Math.max(this.#floorMs, this.#now());
    const isOld = this.#series !== undefined && nowMs - seriesTimeOf(this.#series) > SERIES_MS;
    if (this.#series === undefined || isOld || this.#next + count > FILES_IN_SERIES) {
      this.#series = `${nowMs.toString(36)}-${randomName(this.#random)}`;
      this.#fresh.add(this.#series);
      this.#next = 0;
    }
    this.#next += count;
    return `${this.#series}/${this.#next - count}`;
  }
}
