/** Selects among the records of the audit log. */
import { unescape as unescapeUrl } from 'node:querystring';
import type { AuditedObject, AuditKind, AuditRecord } from './audit.js';

/** Which audit records to find. A record must fit every field that is given. */
export interface AuditQuery {
  /** `BUCKET`, or `/VOLUME/BUCKET`. */
  readonly bucket?: string | undefined;
  /** The beginning of an object's key. An action on a folder above it fits too, as does a copy. */
  readonly prefix?: string | undefined;
  /** The name of a user, or the id of an access key. */
  readonly user?: string | undefined;
  /** Default: all but `read`. */
  readonly kinds?: readonly AuditKind[] | undefined;
  /** The most records to return, up to 1,000. Default: 100. */
  readonly limit?: number | undefined;
}

export const AUDIT_KINDS: readonly AuditKind[] = ['deletion', 'change', 'signIn', 'read'];
export const DEFAULT_AUDIT_KINDS = AUDIT_KINDS.filter((kind) => kind !== 'read');
export const DEFAULT_AUDIT_LIMIT = 100;
export const MAX_AUDIT_LIMIT = 1000;
/** The objects that a found record keeps. The tag `objects` then has their full count. */
const MAX_FOUND_OBJECTS = 10;

/** Whether the record is that of a copy whose source fits. */
function hasSource({ via, tags }: AuditRecord, { bucket, prefix = '' }: AuditQuery): boolean {
  const given = tags?.['source'];
  if (given === undefined) return false;
  // Over S3 the source is a URL, as the caller has sent it.
  const path = via === 's3' ? unescapeUrl(given.replace(/^\/|\?.*/gs, '')) : given;
  const [, name, key = ''] = /^(\/[^/]+\/[^/]+|[^/]+)\/(.*)$/s.exec(path) ?? [];
  return name !== undefined && name === (bucket ?? name) && key.startsWith(prefix);
}

/** The record with only the objects that fit, or undefined if it does not fit. */
export function matchOf(record: AuditRecord, query: AuditQuery): AuditRecord | undefined {
  const { bucket, prefix = '', user, kinds = DEFAULT_AUDIT_KINDS } = query;
  const { api, tags } = record;
  if (!kinds.includes(record.kind)) return undefined;
  if (user !== undefined && record.user !== user && record.accessKey !== user) return undefined;
  if (hasSource(record, query)) return record;
  if (bucket !== undefined && api.bucket !== bucket) return undefined;
  const isOfTrees = tags?.['recursive'] === 'true' || /^(Rename|GetArchive)/.test(api.name);
  const fits = (name: string | undefined): boolean =>
    name !== undefined &&
    (name.startsWith(prefix) || (isOfTrees && prefix.startsWith(name.replace(/\/?$/, '/'))));
  const objects = api.objects?.filter(({ objectName }: AuditedObject) => fits(objectName)) ?? [];
  // A restore can remove objects without naming them.
  const isOnAll =
    api.name === 'RestoreSnapshot' && !record.error && prefix.startsWith(tags?.['prefix'] ?? '');
  const isNamed = objects.length > 0 || fits(api.object) || fits(tags?.['to']);
  if (prefix !== '' && !isNamed && !isOnAll) return undefined;
  const kept = objects.slice(0, MAX_FOUND_OBJECTS);
  if (kept.length === (api.objects?.length ?? 0)) return record;
  return {
    ...record,
    api: { ...api, objects: kept },
    tags: { ...tags, objects: `${objects.length}` },
  };
}

export const newestFirst = (a: AuditRecord, b: AuditRecord): number =>
  Number(a.time < b.time) - Number(a.time > b.time);
