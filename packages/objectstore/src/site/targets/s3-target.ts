/**
 * A copy in a bucket. It needs PUT, ranged GET, LIST and DELETE, and no conditional write.
 *
 * In a bucket with versions, a name stands for its oldest version, also behind a delete marker.
 * Whoever has stolen the credentials can add versions and markers, but cannot remove a locked one.
 */
import { type StoreError, withNextStep } from '../../model/errors.js';
import type { BucketLocation } from './location.js';
import type { S3Connection, S3Reply, S3Request } from './s3-connection.js';
import {
  type ByteRange,
  COPY_LABEL,
  type ListedFile,
  type PutOptions,
  type Target,
  unavailable,
} from './target.js';

interface Version {
  readonly key: string;
  readonly id: string | undefined;
  /** Undefined for a delete marker. */
  readonly size: number | undefined;
}

const ENTITIES: Readonly<Record<string, string>> = {
  amp: '&',
  lt: '<',
  gt: '>',
  quot: '"',
  apos: "'",
};

function textIn(xml: string, name: string): string | undefined {
  const text = new RegExp(`<${name}(?: [^>]*)?>([^<]*)</${name}>`).exec(xml)?.[1];
  return text?.replace(/&(\w+|#\d{1,5}|#x\w{1,4});/g, (whole, entity: string) =>
    entity.startsWith('#')
      ? String.fromCharCode(Number(`0${entity.slice(1)}`))
      : (ENTITIES[entity] ?? whole),
  );
}

const codeOf = ({ body }: S3Reply): string | undefined =>
  textIn(body.toString('utf8', 0, 4096), 'Code');
const isSuccess = ({ status }: S3Reply): boolean => status >= 200 && status < 300;
const isoOf = (timeMs: number): string =>
  new Date(Math.ceil(timeMs / 1000) * 1000).toISOString().replace('.000', '');

const MAX_KNOWN_IDS = 100_000;
const NO_LOCK = 'Use a bucket that has object lock, or leave out --lock';
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/^(InvalidAccessKeyId|SignatureDoesNotMatch)/, 'Check the access key and its secret'],
  [/^NoSuchBucket/, 'Check the URL, or create the bucket'],
  [/^RequestTimeTooSkewed/, 'Correct the clock of this machine'],
  [/Redirect|region|scope/i, "Use the endpoint of the bucket's region, and name it with --region"],
  [/Lock ?Configuration|object lock/i, NO_LOCK],
  [/Quota|Full|Insufficient/i, 'Make room at the target, or lower --keep'],
  [/^(AccessDenied|Forbidden)/, 'Check the access key, and its rights in that bucket'],
];

export class S3Target implements Target {
  readonly #connection: S3Connection;
  readonly #location: BucketLocation;
  /** Undefined until a reply has shown it. */
  #hasVersions: boolean | undefined;
  #cannotListVersions = false;
  #hasAskedBucket = false;
  /** By name. Many ranges of one pack are read, and each would need a listing. */
  readonly #oldestIds = new Map<string, string>();

  constructor(connection: S3Connection, location: BucketLocation) {
    this.#connection = connection;
    this.#location = location;
  }

  async put(name: string, body: Buffer, options: PutOptions): Promise<void> {
    const { signal, pace, lockUntilMs, label } = options;
    const headers = {
      ...(label !== undefined && { [`x-amz-meta-${COPY_LABEL}`]: label }),
      ...(lockUntilMs !== undefined && {
        'x-amz-object-lock-mode': 'COMPLIANCE',
        'x-amz-object-lock-retain-until-date': isoOf(lockUntilMs),
      }),
    };
    const request = { headers, body, pace, signal, needsMd5: lockUntilMs !== undefined };
    const reply = await this.#send('PUT', name, request);
    // Not every service says that it is the lock which it refuses.
    const isLock = lockUntilMs !== undefined && [400, 501].includes(reply.status);
    if (!isSuccess(reply))
      throw this.#refusal(`write the file "${name}"`, reply, isLock ? NO_LOCK : undefined);
    await this.#learn(reply, name, signal);
  }

  async get(name: string, signal: AbortSignal, range?: ByteRange): Promise<Buffer | undefined> {
    const versionId = this.#hasVersions ? await this.#oldestOf(name, signal) : undefined;
    if (this.#hasVersions && versionId === undefined) return undefined;
    const headers = range ? { range: `bytes=${range.start}-${range.end - 1}` } : {};
    const reply = await this.#send('GET', name, { query: { versionId }, headers, signal });
    if (await this.#learn(reply, name, signal)) return await this.get(name, signal, range);
    if (reply.status === 416) return Buffer.alloc(0);
    if (reply.status === 404) this.#oldestIds.delete(name);
    if (reply.status === 404 && /^NoSuch(Key|Version)$/.test(codeOf(reply) ?? '')) return undefined;
    if (!isSuccess(reply)) throw this.#refusal(`read the file "${name}"`, reply);
    return range && reply.status !== 206 ? reply.body.subarray(range.start, range.end) : reply.body;
  }

  async *list(folder: string, signal: AbortSignal, after?: string): AsyncIterable<ListedFile[]> {
    if (folder === 'histories/') await this.#askBucket(signal);
    const { length } = this.#location.prefix;
    // The versions of a name come newest first, and may continue on the next page.
    let last: ListedFile | undefined;
    for await (const versions of this.#versions(folder, signal, after)) {
      const files: ListedFile[] = [];
      for (const { key, size } of versions) {
        const name = key.slice(length);
        if (size === undefined || name.endsWith('/') || name <= (after ?? '')) continue;
        if (last !== undefined && last.name !== name) files.push(last);
        last = { name, size };
      }
      yield files;
    }
    if (last !== undefined) yield [last];
  }

  async delete(name: string, signal: AbortSignal): Promise<boolean> {
    this.#oldestIds.delete(name);
    const ids = this.#hasVersions
      ? (await this.#versionsOf(name, signal)).map(({ id }) => id)
      : [undefined];
    for (const versionId of ids) {
      const reply = await this.#send('DELETE', name, { query: { versionId }, signal });
      if (isSuccess(reply) || reply.status === 404) continue;
      if (/^(AccessDenied|InvalidRequest|ObjectLocked)$/.test(codeOf(reply) ?? '')) return false;
      throw this.#refusal(`delete the file "${name}"`, reply);
    }
    return true;
  }

  async extendLock(name: string, untilMs: number, signal: AbortSignal): Promise<void> {
    const query = { retention: '', versionId: await this.#oldestOf(name, signal) };
    const until = `<RetainUntilDate>${isoOf(untilMs)}</RetainUntilDate>`;
    const space = 'xmlns="http://s3.amazonaws.com/doc/2006-03-01/"';
    const body = Buffer.from(`<Retention ${space}><Mode>COMPLIANCE</Mode>${until}</Retention>`);
    const reply = await this.#send('PUT', name, { query, body, needsMd5: true, signal });
    if (isSuccess(reply)) return;
    // A retention cannot be shortened, and the file may have been written under a longer --keep.
    const present = (await this.#send('GET', name, { query, signal })).body.toString();
    const presentMs = Date.parse(textIn(present, 'RetainUntilDate') ?? '');
    if (textIn(present, 'Mode') === 'COMPLIANCE' && presentMs >= untilMs) return;
    throw this.#refusal(`extend the lock of ${name}`, reply);
  }

  /**
   * If the bucket got its versions after the copy began, the first files show none, and markers
   * could hide the later ones. A service may refuse this question, and `#learn` then decides alone.
   */
  async #askBucket(signal: AbortSignal): Promise<void> {
    if (this.#hasVersions || this.#hasAskedBucket) return;
    const query = { versioning: '' };
    const reply = await this.#connection.send({ method: 'GET', key: '', query, signal });
    this.#hasAskedBucket = reply.status < 500 || reply.status === 501;
    const status = isSuccess(reply) ? textIn(reply.body.toString(), 'Status') : undefined;
    if (status === 'Enabled') this.#hasVersions = true;
  }

  /** Returns true if this reply is the first to show that the bucket has versions. */
  async #learn(reply: S3Reply, name: string, signal: AbortSignal): Promise<boolean> {
    if (this.#hasVersions) return false;
    const { 'x-amz-version-id': id = 'null', 'x-amz-delete-marker': marker } = reply.headers;
    const isSuggested = id !== 'null' || marker === 'true';
    // Not every service says that a delete marker hides a name.
    const mayBeHidden = reply.status === 404 && this.#hasVersions === undefined;
    if (this.#hasVersions === false && !isSuggested) return false;
    if (!isSuggested && !mayBeHidden) {
      if (isSuccess(reply)) this.#hasVersions = false;
      return false;
    }
    if (this.#cannotListVersions) return false;
    const query = { versions: '', prefix: this.#location.prefix + name, 'max-keys': '2' };
    const listed = await this.#connection.send({ method: 'GET', key: '', query, signal });
    const xml = listed.body.toString();
    if (isSuccess(listed) && /<(Version|DeleteMarker)>/.test(xml)) this.#hasVersions = true;
    // Garage gives each object a version id, and has no versions.
    else if (listed.status === 501 || /<ListBucketResult\b/.test(xml))
      this.#cannotListVersions = true;
    else if (isSuggested && !isSuccess(listed)) throw this.#refusal('list versions', listed);
    return this.#hasVersions === true;
  }

  async #versionsOf(name: string, signal: AbortSignal): Promise<Version[]> {
    const found: Version[] = [];
    for await (const page of this.#versions(name, signal)) {
      const own = page.filter(({ key }) => key === this.#location.prefix + name);
      found.push(...own);
      // The names that only begin with this one come after it.
      if (own.length < page.length) break;
    }
    return found;
  }

  async #oldestOf(name: string, signal: AbortSignal): Promise<string | undefined> {
    const known = this.#oldestIds.get(name);
    if (known !== undefined) return known;
    const id = (await this.#versionsOf(name, signal)).findLast(
      ({ size }) => size !== undefined,
    )?.id;
    if (this.#oldestIds.size >= MAX_KNOWN_IDS) this.#oldestIds.clear();
    // No other file is read twice, and a pack is never written again.
    if (id !== undefined && name.startsWith('packs/')) this.#oldestIds.set(name, id);
    return id;
  }

  async *#versions(start: string, signal: AbortSignal, after?: string): AsyncIterable<Version[]> {
    const { prefix } = this.#location;
    const hasVersions = this.#hasVersions === true;
    const first = after === undefined ? undefined : prefix + after;
    const kind = hasVersions ? { versions: '' } : { 'list-type': '2' };
    let position: Record<string, string | undefined> = {
      [hasVersions ? 'key-marker' : 'start-after']: first,
    };
    for (;;) {
      const query = { ...kind, prefix: prefix + start, ...position };
      const reply = await this.#connection.send({ method: 'GET', key: '', query, signal });
      const xml = reply.body.toString();
      // A page that is cut off, or is no listing, must not pass for an empty one.
      const isListing = /<\/List\w+Result>\s*$/.test(xml);
      if (!isSuccess(reply) || !isListing) throw this.#refusal('list its files', reply);
      yield [...xml.matchAll(/<(Contents|Version|DeleteMarker)>(.*?)<\/\1>/gs)].map(
        ([, element, inner = '']) => ({
          key: textIn(inner, 'Key') ?? '',
          id: textIn(inner, 'VersionId'),
          size: element === 'DeleteMarker' ? undefined : Number(textIn(inner, 'Size')),
        }),
      );
      if (textIn(xml, 'IsTruncated') !== 'true') return;
      const next = hasVersions
        ? {
            'key-marker': textIn(xml, 'NextKeyMarker'),
            'version-id-marker': textIn(xml, 'NextVersionIdMarker') || undefined,
          }
        : { 'continuation-token': textIn(xml, 'NextContinuationToken') };
      const isStuck = !Object.values(next)[0] || JSON.stringify(next) === JSON.stringify(position);
      if (isStuck) throw this.#refusal('continue a listing', reply);
      position = next;
    }
  }

  #send(method: S3Request['method'], name: string, rest: Omit<S3Request, 'method' | 'key'>) {
    return this.#connection.send({ ...rest, method, key: this.#location.prefix + name });
  }

  #refusal(what: string, reply: S3Reply, otherwise?: string): StoreError {
    const { status, body } = reply;
    const code = codeOf(reply) ?? (status >= 300 && status < 400 ? 'Redirect' : undefined);
    const message = textIn(body.toString('utf8', 0, 4096), 'Message')?.replace(/\.\s*$/, '');
    const said = [code, message].filter(Boolean).join(': ').slice(0, 300);
    const why = said === '' ? `status ${status}` : `status ${status}, ${said}`;
    const problem = `${this.#location.url} has refused to ${what}: ${why}`;
    const next =
      ADVICE.find(([pattern]) => pattern.test(said))?.[1] ??
      otherwise ??
      'Check that the URL leads to an S3 service, and that the service works';
    return status === 403
      ? withNextStep('AccessDenied', problem, next)
      : unavailable(problem, next);
  }
}
