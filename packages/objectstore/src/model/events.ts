/** What has happened to a key, and who wants to know. */
import type { NotificationRule, Pairs } from './namespace.js';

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

export interface BucketEvent {
  readonly name: EventName;
  readonly timeMs: number;
  /** Of two events of one key, the later has the greater one. */
  readonly sequence: number;
  readonly volume: string;
  readonly bucket: string;
  readonly bucketOwner: string;
  readonly key: string;
  readonly user: string;
  readonly sourceIp?: string | undefined;
  /** Absent in a bucket without versions. */
  readonly versionId?: string | undefined;
  /** These are absent once the object is removed. */
  readonly size?: number | undefined;
  readonly etag?: string | undefined;
  readonly contentType?: string | undefined;
  /** The object's other standard headers, and its metadata. Each is absent above 4 KiB. */
  readonly headers?: Pairs | undefined;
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
