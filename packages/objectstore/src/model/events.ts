/** What has happened to a key, and the documents that tell of it. */
import type { NotificationRule } from './namespace.js';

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
}

export type EventFilter = Pick<NotificationRule, 'events' | 'prefix' | 'suffix'>;

/** `pattern` is a name such as `s3:ObjectCreated:Put`, or a family such as `s3:ObjectCreated:*`. */
export function namesEvent(pattern: string, name: string): boolean {
  return pattern === `s3:${name}` || pattern === `s3:${name.replace(/:.*/, ':*')}`;
}

export function isWanted(filter: EventFilter, { name, key }: { name: string; key: string }) {
  const { events, prefix = '', suffix = '' } = filter;
  return (
    key.startsWith(prefix) && key.endsWith(suffix) && events.some((one) => namesEvent(one, name))
  );
}

/** The message of a webhook: Amazon's, with the two fields that MinIO adds around it. */
export function eventMessage(event: BucketEvent, ruleId: string): object {
  const key = encodeURIComponent(event.key).replaceAll('%20', '+').replaceAll('%2F', '/');
  const Records = [eventRecord({ ...event, key }, ruleId)];
  return { EventName: `s3:${event.name}`, Key: `${event.bucket}/${event.key}`, Records };
}

export function eventRecord(event: BucketEvent, configurationId: string) {
  const { bucket, key, size, etag: eTag, versionId, contentType } = event;
  const sequencer = event.sequence.toString(16).toUpperCase().padStart(16, '0');
  return {
    eventVersion: '2.1',
    eventSource: 'aws:s3',
    awsRegion: 'us-east-1',
    eventTime: new Date(event.timeMs).toISOString(),
    eventName: event.name as string,
    userIdentity: { principalId: event.user },
    requestParameters: { sourceIPAddress: event.sourceIp ?? '' },
    responseElements: { 'x-amz-request-id': sequencer },
    s3: {
      s3SchemaVersion: '1.0',
      configurationId,
      bucket: {
        name: bucket,
        ownerIdentity: { principalId: event.bucketOwner },
        arn: `arn:aws:s3:::${bucket}`,
      },
      object: { key, size, eTag, versionId, contentType, sequencer },
    },
  };
}
