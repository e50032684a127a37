/** What has happened to a key, and who wants to know. */
import type { NotificationRule, Pairs } from './namespace.js';

/** The kinds of a bucket's events, as S3 names them but without the prefix `s3:`. */
export type EventName =
  | 'ObjectCreated:Put'
  | 'ObjectCreated:Post'
  | 'ObjectCreated:Copy'
  | 'ObjectCreated:CompleteMultipartUpload'
  | 'ObjectRemoved:Delete'
  | 'ObjectRemoved:DeleteMarkerCreated'
  | 'LifecycleExpiration:Delete'
  | 'LifecycleExpiration:DeleteMarkerCreated'
  | 'ObjectTagging:Put'
  | 'ObjectTagging:Delete'
  | 'ObjectAcl:Put'
  // These two are MinIO's.
  | 'ObjectAccessed:Get'
  | 'ObjectAccessed:Head';

/** As Amazon names them, without `s3:`. */
export const MAX_EVENT_RULES = 100;

export const EVENT_NAMES: readonly EventName[] = [
  'ObjectCreated:Put',
  'ObjectCreated:Post',
  'ObjectCreated:Copy',
  'ObjectCreated:CompleteMultipartUpload',
  'ObjectRemoved:Delete',
  'ObjectRemoved:DeleteMarkerCreated',
  'LifecycleExpiration:Delete',
  'LifecycleExpiration:DeleteMarkerCreated',
  'ObjectTagging:Put',
  'ObjectTagging:Delete',
  'ObjectAcl:Put',
  // These two are MinIO's.
  'ObjectAccessed:Get',
  'ObjectAccessed:Head',
];

/** A change or a read of an object, as it is reported to webhooks and watchers. */
export interface BucketEvent {
  /** What has happened, in S3's terms without the prefix `s3:`. */
  readonly name: EventName;
  /** When it happened, in milliseconds since the epoch. */
  readonly timeMs: number;
  /** Of two events of one key, the later has the greater one. */
  readonly sequence: number;
  /** It is `s3v` for the buckets that S3 serves. */
  readonly volume: string;
  /** The bucket's name within `volume`. */
  readonly bucket: string;
  /** The user who owned the bucket at that time. */
  readonly bucketOwner: string;
  /** The object's key, not URL-encoded. A directory has a slash at the end. */
  readonly key: string;
  /** The user who caused the event, or the bucket's owner if none is known. */
  readonly user: string;
  /** The address of the S3 or console client. Absent in a bucket without `notifications`. */
  readonly sourceIp?: string | undefined;
  /** Absent in a bucket without versions. */
  readonly versionId?: string | undefined;
  /** The object's size in bytes. Absent for a removal. */
  readonly size?: number | undefined;
  /** Identifies the object's content. Absent for a removal. */
  readonly etag?: string | undefined;
  /** Absent for a removal, and for an object that was stored without a `Content-Type`. */
  readonly contentType?: string | undefined;
  /** The object's standard headers but `Content-Type`. Absent if empty or above 4 KiB. */
  readonly headers?: Pairs | undefined;
  /** The object's user metadata. Absent for a removal, and if empty or above 4 KiB. */
  readonly metadata?: Pairs | undefined;
}

export const WEBHOOK_FORMATS = ['by-arn', 'amazon', 'minio'] as const;

export type EventFilter = Pick<NotificationRule, 'events' | 'prefix' | 'suffix'>;

/** `pattern` is a name such as `s3:ObjectCreated:Put`, or a family such as `s3:ObjectCreated:*`. */
export function namesEvent(pattern: string, name: string): boolean {
  return pattern === `s3:${name}` || pattern === `s3:${name.replace(/:.*/, ':*')}`;
}

type Happening = { readonly name: string; readonly key: string };

function containsInOrder(key: string, parts: readonly string[]): boolean {
  let end = 0;
  return parts.every((part) => {
    const start = key.indexOf(part, end);
    end = start + part.length;
    return start >= 0;
  });
}

/** With `hasWildcards`, a `*` in the prefix or the suffix stands for any text, as at MinIO. */
export function isWanted(filter: EventFilter, { name, key }: Happening, hasWildcards = false) {
  const { events, prefix = '', suffix = '' } = filter;
  const fits = (text: string, isAtEdge: (parts: string[]) => boolean): boolean => {
    const parts = hasWildcards ? text.split('*') : [text];
    return isAtEdge(parts) && containsInOrder(key, parts);
  };
  return (
    fits(prefix, ([first = '']) => key.startsWith(first)) &&
    fits(suffix, (parts) => key.endsWith(parts.at(-1) ?? '')) &&
    events.some((one) => namesEvent(one, name))
  );
}

/** From level 4, a rule with MinIO's ARN has MinIO's wildcards (S3-81b). */
export function isWantedByRule(rule: NotificationRule, event: Happening, level: number): boolean {
  return isWanted(rule, event, level >= 4 && rule.target?.[1].startsWith('arn:minio:'));
}
