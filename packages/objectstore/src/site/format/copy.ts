/** Reads and writes the files of one copy. */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import type { Runtime } from 'kontiki';
import { loopSize } from '../../common/loop-size.js';
import { backoffMs, sleep } from '../../common/time.js';
import { RELEASE_LEVEL } from '../../db/levels.js';
import { isStoreError, type StoreError, withNextStep } from '../../model/errors.js';
import { SEGMENT_BYTES } from '../../model/segments.js';
import { isCarried } from '../../om/site/carried.js';
import type { SiteAccess } from '../../rpc/api/site-api.js';
import type { ByteRange, PutOptions, Target } from '../targets/target.js';
import { WatchedTarget } from '../targets/watched-target.js';
import {
  COPY_VERSION,
  type HistoryFile,
  PIECE_BYTES,
  type Piece,
  type PointHeader,
} from './contents.js';
import { FileTable } from './file-table.js';
import {
  beforePoint,
  FORMAT_FILE,
  FORMAT_FILES,
  idIn,
  isHistory,
  type Point,
  parsePoint,
} from './names.js';
import {
  deriveKey,
  openSegments,
  parseCopyKey,
  STORED_SEGMENT_BYTES,
  sealFile,
} from './sealed-files.js';

const FORMAT_NAME = 'kontiki-objectstore site';
const MAX_JSON_BYTES = 256 * 1024 * 1024;
const OUTAGE_MS = loopSize(3_600_000, 3000);
const LONGEST_PAUSE_MS = 10_000;

export type WriteOptions = Partial<Omit<PutOptions, 'signal'>>;

export interface Connection {
  readonly target: Target;
  readonly access: Pick<SiteAccess, 'url' | 'key'>;
  readonly runtime: Runtime;
  /** Ends every call of the copy. */
  readonly signal: AbortSignal;
  /** See `Copy.patient`. */
  readonly onOutage?: (error: StoreError | undefined) => void;
}

/** Whether a file of the copy is missing, or is not what was written. */
export const isDamage = (error: unknown): error is StoreError =>
  isStoreError(error, 'Corrupt') && error.details['file'] !== undefined;

export function damage(file: string, how: 'missing' | 'corrupt'): StoreError {
  const next =
    '`kontiki-objectstore site verify` names the newest point that is whole, which you can ' +
    'choose with --at';
  const details = { file, isMissing: how === 'missing' };
  return withNextStep('Corrupt', `the file ${file} of the copy is ${how}`, next, { details });
}

function tooNew(what: string): StoreError {
  const problem = `${what} was written by a later release`;
  return withNextStep('UnsupportedFormat', problem, 'Upgrade this side first');
}

export const watched = ({ target, access, runtime, signal }: Connection): WatchedTarget =>
  new WatchedTarget(target, access.url, runtime, signal);

export class Copy {
  readonly id: string;
  /** The format file from which the copy was opened. */
  readonly formatFile: string;
  readonly target: WatchedTarget;
  readonly #connection: Connection;
  readonly #key: Buffer;

  constructor(connection: Connection, id: string, formatFile = FORMAT_FILE) {
    this.id = id;
    this.formatFile = formatFile;
    this.target = watched(connection);
    this.#connection = connection;
    this.#key = parseCopyKey(connection.access.key);
  }

  /** Undefined if the target has no copy. Rejects if the key is that of another. */
  static async find(connection: Connection): Promise<Copy | undefined> {
    const { url, key } = connection.access;
    parseCopyKey(key);
    const target = watched(connection);
    let refusal: StoreError | undefined;
    for (const file of FORMAT_FILES) {
      const bytes = await target.get(file);
      const found = bytes && Copy.#parse(connection, file, bytes);
      if (found instanceof Copy) return found;
      refusal ??= found;
    }
    if (refusal !== undefined) throw refusal;
    for await (const { name } of target.list('histories/')) {
      if (!isHistory(name.slice('histories/'.length))) continue;
      const problem = `the copy at ${url} has lost its files ${FORMAT_FILES.join(' and ')}`;
      const next =
        'It cannot be opened without one of them, so look for one in a backup or an earlier ' +
        'version of the target. If its store still runs, start a new copy at another URL';
      throw withNextStep('InvalidConfiguration', problem, next);
    }
    return undefined;
  }

  static #parse(connection: Connection, file: string, bytes: Buffer): Copy | StoreError {
    const { url } = connection.access;
    const [, name, version, id, check] =
      /^(.+) (\d+)\n(?:id (\w+)\nkey (\w+)\n$)?/.exec(bytes.toString('latin1', 0, 1024)) ?? [];
    if (name === FORMAT_NAME && Number(version) > COPY_VERSION) return tooNew(`the copy at ${url}`);
    if (name !== FORMAT_NAME || id === undefined) {
      const problem = `the file ${file} at ${url} is damaged, or is not that of a copy`;
      return withNextStep('InvalidConfiguration', problem, 'Check the URL');
    }
    const copy = new Copy(connection, id, file);
    if (copy.#keyCheck() === check) return copy;
    const next = 'Give the key file with which that copy was made, or check the URL';
    return withNextStep('AccessDenied', `the copy key does not open the copy at ${url}`, next);
  }

  static async open(connection: Connection): Promise<Copy> {
    const copy = await Copy.find(connection);
    if (copy !== undefined) return copy;
    const next = 'Check the whole URL, with its prefix. For a folder, check that it is mounted';
    throw withNextStep(
      'InvalidConfiguration',
      `there is no copy at ${connection.access.url}`,
      next,
    );
  }

  /** The same copy, whose calls end with another signal. */
  until(signal: AbortSignal): Copy {
    return new Copy({ ...this.#connection, signal }, this.id);
  }

  /**
   * The same copy, whose reads outlast an outage of up to an hour, for work that would otherwise
   * begin anew. `onOutage` gets the first failure of a read, and `undefined` when it has succeeded.
   */
  patient(onOutage: NonNullable<Connection['onOutage']>): Copy {
    return new Copy({ ...this.#connection, onOutage }, this.id);
  }

  writeFormat(options: WriteOptions, file = FORMAT_FILE): Promise<void> {
    return this.target.put(file, this.#format(), options);
  }

  /** Writes a missing or damaged format file, if the other one shows that this is the copy. */
  async repairFormat(options: WriteOptions): Promise<void> {
    const damaged: string[] = [];
    for (const file of FORMAT_FILES) {
      if (!(await this.target.get(file))?.equals(this.#format())) damaged.push(file);
    }
    if (damaged.length === 1) await this.writeFormat(options, damaged[0]);
    else if (damaged.length > 1) await Copy.open(this.#connection);
  }

  async writeBytes(name: string, plain: Buffer, options: WriteOptions): Promise<void> {
    const sealed = await sealFile(this.#keyOf(name), plain, this.#connection.runtime);
    await this.target.put(name, sealed, options);
  }

  writeJson(name: string, json: string, options: WriteOptions): Promise<void> {
    return this.writeBytes(name, deflateRawSync(json, { level: 1 }), options);
  }

  async readJson<Value>(name: string): Promise<Value> {
    const plain = await this.#open(name, await this.#get(name), 0);
    try {
      return JSON.parse(inflateRawSync(plain, { maxOutputLength: MAX_JSON_BYTES }).toString());
    } catch {
      // Each segment was authentic, so the file has lost its last ones.
      throw damage(name, 'corrupt');
    }
  }

  /** Without `end`, it reads to the end of the pack. */
  async readPack({ pack, start, end }: Omit<Piece, 'end'> & { end?: number }): Promise<Buffer> {
    const name = `packs/${pack}`;
    const first = Math.floor(start / SEGMENT_BYTES);
    const last = Math.ceil((end ?? PIECE_BYTES) / SEGMENT_BYTES);
    const range = { start: first * STORED_SEGMENT_BYTES, end: last * STORED_SEGMENT_BYTES };
    const plain = await this.#open(name, await this.#get(name, range), first);
    const offset = first * SEGMENT_BYTES;
    if (offset + plain.length < (end ?? 1)) throw damage(name, 'corrupt');
    return plain.subarray(start - offset, end === undefined ? undefined : end - offset);
  }

  /** Rejects for a point that this release would misread (spec: O-209). */
  async readPoint({ file }: Pick<Point, 'file'>): Promise<PointHeader> {
    const header = await this.readJson<PointHeader>(file);
    const isKnown = header.version <= COPY_VERSION && header.level <= RELEASE_LEVEL;
    if (!isKnown || !header.tables.every(isCarried)) throw tooNew(`the point ${file}`);
    return header;
  }

  readHistory(history: string): Promise<HistoryFile> {
    return this.readJson(`histories/${history}`);
  }

  /** Oldest first. */
  async histories(folder: 'histories/' | 'dropped/' = 'histories/'): Promise<string[]> {
    const names: string[] = [];
    for await (const { name } of this.target.list(folder)) names.push(name.slice(folder.length));
    return names.filter(isHistory).sort();
  }

  /** Those from the number `from` on, oldest first. */
  async points(history: string, from = 0): Promise<Point[]> {
    const points: Point[] = [];
    const after = from === 0 ? undefined : beforePoint(history, from);
    for await (const { name } of this.target.list(`points/${history}/`, after)) {
      const point = parsePoint(name);
      if (point !== undefined) points.push(point);
    }
    points.sort((a, b) => a.number - b.number);
    // Whoever can write to the target can add a name with the number of a real point.
    const junk = new Set<Point>();
    for (const [at, point] of points.entries()) {
      const isShared = [at - 1, at + 1].some((other) => points[other]?.number === point.number);
      if (isShared && !(await this.opens(point))) junk.add(point);
    }
    return points.filter((point) => !junk.has(point));
  }

  /** Whether the point's own file was written with the copy key, and is intact. */
  opens({ file }: Point): Promise<boolean> {
    return this.readJson(file).then(
      () => true,
      (error) => (isDamage(error) ? false : Promise.reject(error)),
    );
  }

  /** The sizes of the files in a folder, as they are stored. */
  async sizes(folder: 'packs/' | 'rows/'): Promise<FileTable> {
    const sizes = new FileTable();
    for await (const { name, size } of this.target.list(folder)) {
      const id = idIn(name);
      if (id !== undefined && !sizes.has(id)) sizes.add(id, size);
    }
    return sizes;
  }

  async #get(name: string, range?: ByteRange): Promise<Buffer | undefined> {
    const { runtime, signal, onOutage } = this.#connection;
    const endMs = runtime.clock.nowMs() + OUTAGE_MS;
    for (let attempt = 0; ; attempt++) {
      try {
        const bytes = await this.target.get(name, range);
        if (attempt > 0) onOutage?.(undefined);
        return bytes;
      } catch (error) {
        const isOver = onOutage === undefined || runtime.clock.nowMs() >= endMs;
        if (isOver || signal.aborted || !isStoreError(error, 'Unavailable')) throw error;
        if (attempt === 0) onOutage(error);
      }
      await sleep(runtime, backoffMs(attempt, LONGEST_PAUSE_MS), signal);
    }
  }

  #keyOf(name: string): Buffer {
    return deriveKey(this.#key, this.id, name);
  }

  #format(): Buffer {
    return Buffer.from(`${FORMAT_NAME} ${COPY_VERSION}\nid ${this.id}\nkey ${this.#keyCheck()}\n`);
  }

  #keyCheck(): string {
    return this.#keyOf(FORMAT_FILE).toString('hex', 0, 16);
  }

  async #open(name: string, sealed: Buffer | undefined, firstIndex: number): Promise<Buffer> {
    if (sealed === undefined) throw damage(name, 'missing');
    const { runtime } = this.#connection;
    const plain = await openSegments(this.#keyOf(name), [sealed, firstIndex], runtime);
    if (plain === undefined) throw damage(name, 'corrupt');
    return plain;
  }
}
