/**
 * Draws the arguments of requests. It looks at the model for what exists, so that most requests
 * name a real version, ETag or upload, and it prefers the target that all visitors share just now.
 */
import { createHash } from 'node:crypto';
import type { SeededRandom } from 'kontiki/internal/simulator';
import { bytesOf, valueFor } from '../../../chaos/contents.js';
import { checksumHeader, checksumOf, httpDate, isoDate, quoted, xml } from '../../model/formats.js';
import { KMS_KEY_ID, SSE } from '../../model/object-reads.js';
import { ALGORITHMS } from '../../model/object-writes.js';
import {
  type Bucket,
  currentOf,
  currentVersions,
  type Fields,
  NO_BYTES,
  type Retention,
  readVersion,
  SNAPSHOTS,
  type Version,
} from '../../model/state.js';
import { isCrowded } from '../../settings.js';
import type { Framing } from './http.js';
import { LEAST_RETENTION_MS, type Visitor } from './visitor.js';

export const PREFIX = 'm-';
export const PLAIN = 'm-plain';
export const TREE = 'm-tree';
export const VERSIONS = 'm-versions';
export const LOCKED = 'm-locked';
/** These have few keys, so that they can be deleted and created all the time. */
export const BRIEF = ['m-brief-1', 'm-brief-2'];
export const ALL_BUCKETS = [
  PLAIN,
  PLAIN,
  PLAIN,
  TREE,
  TREE,
  TREE,
  VERSIONS,
  VERSIONS,
  VERSIONS,
  LOCKED,
  LOCKED,
  ...BRIEF,
];

/** Their bytes sort otherwise than their UTF-16 units, and some need escapes in a URL or in XML. */
const PATHS = ['a', 'a/b', 'a/b/c', 'a/c', 'a-b', 'b/～', 'b/😀', 'c &é+b'];
const FLAT_KEYS = [...PATHS, 'a/', 'a//b'];
const CUSTOMER_KEYS = ['1', '2'].map((digit) => Buffer.alloc(32, digit).toString('base64'));
/** Well formed, and never given out. */
const UNKNOWN_VERSION = '0ffffffffffff0';
/** The sizes of a block and of an encrypted segment, around which ranges are most often wrong. */
const EDGES = [260 * 1024, 64 * 1024, 128 * 1024];
const POOL = bytesOf(valueFor('pool', 700_000));

export interface Place {
  readonly bucket: string;
  readonly key: string;
}

/** A place, with a version id or none, and what the model has there now. */
export interface Target extends Place {
  readonly versionId: string | undefined;
  readonly version: Version | undefined;
}

export type HeaderFields = Readonly<Record<string, string | undefined>>;

export function keysOf(bucket: string): readonly string[] {
  if (BRIEF.includes(bucket)) return ['a'];
  if (bucket === LOCKED) return PATHS.slice(0, 3);
  return bucket === TREE ? [...PATHS, 'b'] : FLAT_KEYS;
}

export function customerHeaders(key: string | undefined, prefix = SSE): HeaderFields {
  if (key === undefined) return {};
  return {
    [`${prefix}-customer-algorithm`]: 'AES256',
    [`${prefix}-customer-key`]: key,
    [`${prefix}-customer-key-md5`]: createHash('md5').update(key, 'base64').digest('base64'),
  };
}

export class Draws {
  /** Objects have bytes, and so can be encrypted. */
  readonly hasBytes: boolean;
  readonly #visitor: Visitor;
  readonly #random: SeededRandom;
  readonly #focus: Place;

  constructor(visitor: Visitor, focus: Place) {
    this.hasBytes = isCrowded(visitor.run.scenario);
    this.#visitor = visitor;
    this.#random = visitor.random;
    this.#focus = focus;
  }

  chance(percent: number): boolean {
    return this.#random.chance(percent);
  }

  below(end: number): number {
    return this.#random.below(end);
  }

  one<const Item>(items: readonly Item[]): Item {
    return this.#random.pick(items) as Item;
  }

  maybe<Item>(percent: number, item: Item): Item | undefined {
    return this.chance(percent) ? item : undefined;
  }

  /** From one item to `most`. */
  some<Item>(most: number, drawItem: (at: number) => Item): Item[] {
    return Array.from({ length: 1 + this.below(most) }, (_, at) => drawItem(at));
  }

  stateOf(bucket: string): Bucket | undefined {
    return this.#visitor.run.replies.state.get(bucket);
  }

  bucket(): string {
    const bucket = this.chance(55) ? this.#focus.bucket : this.one(ALL_BUCKETS);
    return this.stateOf(bucket) || this.chance(30) ? bucket : this.one(ALL_BUCKETS);
  }

  place(bucket = this.bucket()): Place {
    const isFocus = bucket === this.#focus.bucket && this.chance(45);
    return isFocus ? this.#focus : { bucket, key: this.one(keysOf(bucket)) };
  }

  /** The start of a path into one of the bucket's snapshots, if it has any. */
  snapshotPrefix(bucket: string): string {
    const snapshot = this.#random.pick(this.stateOf(bucket)?.snapshots ?? []);
    return snapshot ? `${SNAPSHOTS}${this.chance(95) ? snapshot.name : 'unknown'}/` : '';
  }

  /** Now and then a write aims at a snapshot, which must refuse it. */
  placeToWrite(): Place {
    const { bucket, key } = this.place();
    const hasSeveral = (this.stateOf(bucket)?.snapshots.length ?? 0) > 1;
    return { bucket, key: hasSeveral && this.chance(2) ? this.snapshotPrefix(bucket) + key : key };
  }

  target({ bucket = this.bucket(), versionPercent = 35, snapshotPercent = 0 } = {}): Target {
    const state = this.stateOf(bucket);
    const stored = this.#random.pick(state ? currentVersions(state) : []);
    const drawn = this.place(bucket);
    const isThere = state !== undefined && currentOf(state, drawn.key) !== undefined;
    let { key } = stored && !isThere && this.chance(80) ? stored : drawn;
    let versionId: string | undefined;
    if (this.chance(snapshotPercent)) key = this.snapshotPrefix(bucket) + key;
    else if (this.chance(state?.settings.versioning ? versionPercent : 5)) {
      const versions = this.chance(90) ? state?.versions : state?.written;
      const named = this.#random.pick(versions?.filter((one) => one.key === key) ?? []);
      versionId = named?.versionId ?? this.one(['null', UNKNOWN_VERSION]);
    }
    return { bucket, key, versionId, version: state && readVersion(state, key, versionId) };
  }

  bytes(): Buffer {
    if (!this.hasBytes) return NO_BYTES;
    const isLarge = this.chance(this.#visitor.run.scenario.largePercent);
    const large = this.one(EDGES) + this.one([-1, 0, 1, this.below(9000), this.below(300_000)]);
    const small = this.one([
      0,
      40,
      this.below(40),
      this.below(1200),
      this.below(1200),
      this.below(5000),
    ]);
    const start = this.below(100_000);
    return POOL.subarray(start, start + (isLarge ? large : small));
  }

  /** A position in an object, or just outside it. */
  offset({ bytes: { length }, parts = [] }: Pick<Version, 'bytes' | 'parts'>): number {
    const edges = [0, length, parts[0]?.bytes.length ?? 0, ...EDGES].filter((at) => at <= length);
    return this.chance(50) ? this.below(length) : Math.max(0, this.one(edges) + this.below(3) - 1);
  }

  framing({ length }: Buffer): Framing | undefined {
    const kind = this.one(['unsigned', 'signed chunks', 'trailer']);
    return this.maybe(40, { kind, chunkBytes: 1 + (length >> 3) + this.below(length) });
  }

  color(): string {
    return this.one(['red', 'blue']);
  }

  tags(): Fields {
    const all = [
      ['color', this.color()],
      ['b é', `${this.below(9)}&`],
      ['a', ''],
    ];
    return Object.fromEntries(all.filter(() => this.chance(55)));
  }

  /** Now and then as many as an object may have, or one more. */
  objectTags(): Fields {
    if (this.chance(96)) return this.tags();
    return Object.fromEntries(
      Array.from({ length: 10 + this.below(2) }, (_, at) => [`t${at}`, '']),
    );
  }

  /** The tags stay in their order, which the store must not return. */
  tagging(tags: Fields): string {
    const Tag = Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
    return xml({ Tagging: { TagSet: { Tag } } });
  }

  acl(): string {
    return this.one([
      'private',
      'public-read',
      'public-read-write',
      'authenticated-read',
      'bucket-owner-read',
      'bucket-owner-full-control',
    ]);
  }

  /** A clock may jump unless the run is crowded, and then no retention ends within reach of it. */
  retention(): Retention {
    const soonMs = this.#visitor.wallTimeMs + LEAST_RETENTION_MS + this.below(2000);
    const untilMs = this.hasBytes ? soonMs : Date.UTC(2200, this.below(3));
    return { mode: this.one(['GOVERNANCE', 'COMPLIANCE']), untilMs };
  }

  /** Mostly the right key for what is stored. */
  customerKey(stored: { readonly customerKey?: string | undefined } | undefined) {
    return this.chance(94) ? stored?.customerKey : this.one([undefined, ...CUSTOMER_KEYS]);
  }

  /** The headers that describe a new object. */
  description(bucket: string): HeaderFields {
    const lockPercent = this.stateOf(bucket)?.settings.lock ? 35 : 1;
    const retention = this.maybe(lockPercent, this.retention());
    const kms = {
      [SSE]: 'aws:kms',
      [KMS_KEY_ID]: 'alias/aws/s3',
      [`${SSE}-bucket-key-enabled`]: 'false',
    };
    const cipher = this.one([{ [SSE]: 'AES256' }, kms, customerHeaders(this.one(CUSTOMER_KEYS))]);
    const tagging = Object.entries(this.objectTags()).map((tag) =>
      tag.map(encodeURIComponent).join('='),
    );
    return {
      'content-type': this.maybe(40, this.one(['text/plain', 'image/png'])),
      'cache-control': this.maybe(15, `max-age=${this.below(99)}`),
      'content-disposition': this.maybe(10, 'attachment'),
      'content-encoding': this.maybe(10, 'gzip'),
      'content-language': this.maybe(10, 'no'),
      expires: this.maybe(10, httpDate(0)),
      'x-amz-meta-n': this.maybe(50, `${this.below(1000)}`),
      'x-amz-meta-long': this.maybe(2, 'x'.repeat(2044 + this.below(2))),
      'x-amz-meta-empty': this.maybe(10, ''),
      'x-amz-storage-class': this.maybe(10, this.one(['STANDARD', 'REDUCED_REDUNDANCY'])),
      'x-amz-tagging': this.maybe(35, tagging.join('&') || undefined),
      'x-amz-acl': this.maybe(20, this.acl()),
      'x-amz-object-lock-mode': retention?.mode,
      'x-amz-object-lock-retain-until-date': retention && isoDate(retention.untilMs),
      'x-amz-object-lock-legal-hold': this.maybe(lockPercent, this.one(['ON', 'OFF'])),
      ...(this.hasBytes && this.maybe(22, cipher)),
    };
  }

  /** A checksum or an MD5 of the body, which is wrong now and then. */
  digests(body: Buffer, algorithm = this.one(ALGORITHMS)): HeaderFields {
    const claimed = this.chance(95) ? body : Buffer.from('other bytes');
    if (this.chance(30))
      return { [checksumHeader(algorithm)]: checksumOf(algorithm, claimed).value };
    return this.chance(15)
      ? { 'content-md5': createHash('md5').update(claimed).digest('base64') }
      : {};
  }

  etags(version: Version | undefined): string {
    const etag = quoted((version?.kind === 'object' && version.etag) || 'none');
    return this.one([etag, etag, etag.slice(1, -1), `"other", ${etag}`, '"other"', '*']);
  }

  writeConditions({ bucket, key }: Place): HeaderFields {
    const state = this.stateOf(bucket);
    const etags = this.etags(state && readVersion(state, key));
    if (this.chance(80)) return {};
    return this.one([{ 'if-match': etags }, { 'if-none-match': '*' }, { 'if-none-match': etags }]);
  }

  readConditions(version: Version | undefined, prefix = ''): HeaderFields {
    const date = () => httpDate((version?.timeMs ?? 0) + 1000 * (this.below(3) - 1));
    if (this.chance(75)) return {};
    return {
      [`${prefix}if-match`]: this.maybe(35, this.etags(version)),
      [`${prefix}if-none-match`]: this.maybe(35, this.etags(version)),
      [`${prefix}if-modified-since`]: this.maybe(40, date()),
      [`${prefix}if-unmodified-since`]: this.maybe(40, date()),
    };
  }

  /** The parameters that all listings have. */
  listing(bucket: string, snapshotPercent = 0) {
    const start = this.chance(snapshotPercent) ? this.snapshotPrefix(bucket) : '';
    const rest = this.chance(50) ? '' : this.one(['a', 'a', 'a/', 'a/', 'a/b', 'b/', 'c &']);
    return {
      prefix: start && this.chance(20) ? SNAPSHOTS : start + rest,
      delimiter: this.one(['', '', '/', '/', '/', 'b', '/b']),
      after: this.chance(70) ? '' : start + this.one([...keysOf(bucket), 'a/a', 'b/']),
    };
  }
}

/** What a visitor does. It may take several requests. To add an operation, add a row. */
export interface Errand {
  readonly name: string;
  readonly weight: number;
  run(visitor: Visitor, draw: Draws): Promise<unknown>;
}
