/** The documents that tell of an event: Amazon's record, and MinIO's. */
import { isUtf8 } from 'node:buffer';
import type { BucketEvent } from './events.js';

/** Parsers of Amazon's record demand an IPv4 address. */
const NO_ADDRESS = '0.0.0.0';

/** The body of a POST to a webhook. Both have the two fields that MinIO adds around `Records`. */
export function eventMessage(event: BucketEvent, format: 'amazon' | 'minio', ruleId: string) {
  const key = encodeURIComponent(event.key).replaceAll('%20', '+');
  const record =
    format === 'amazon'
      ? amazonRecord({ ...event, key: key.replaceAll('%2F', '/') }, ruleId)
      : minioRecord({ ...event, key: key.replace(/[!'()*]/g, percentEncoded) });
  return { EventName: `s3:${event.name}`, Key: `${event.bucket}/${event.key}`, Records: [record] };
}

const percentEncoded = (character: string): string =>
  `%${character.charCodeAt(0).toString(16).toUpperCase()}`;

function amazonRecord(event: BucketEvent, configurationId: string) {
  const { bucket, key, size, etag: eTag, versionId, contentType } = event;
  const sequencer = event.sequence.toString(16).toUpperCase().padStart(16, '0');
  return {
    eventVersion: '2.1',
    eventSource: 'aws:s3',
    awsRegion: 'us-east-1',
    eventTime: new Date(event.timeMs).toISOString(),
    eventName: event.name as string,
    userIdentity: { principalId: event.user },
    requestParameters: sourceOf(event),
    responseElements: { 'x-amz-request-id': sequencer, 'x-amz-id-2': sequencer },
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

function sourceOf({ name, sourceIp }: BucketEvent) {
  if (name.startsWith('LifecycleExpiration')) return { sourceIPAddress: 's3.amazonaws.com' };
  if (sourceIp?.includes(':')) return { sourceIPAddress: NO_ADDRESS, sourceIPv6Address: sourceIp };
  return { sourceIPAddress: sourceIp ?? NO_ADDRESS };
}

/** What this store does not know is empty, and not absent: typed receivers expect each field. */
export function minioRecord(event: BucketEvent) {
  const record = amazonRecord(event, 'Config');
  const { user: principalId, sourceIp: host = '' } = event;
  const object = { ...record.s3.object, ...(event.etag !== undefined && descriptionOf(event)) };
  return {
    ...record,
    eventVersion: '2.0',
    eventSource: 'minio:s3',
    awsRegion: '',
    eventName: `s3:${event.name}`,
    requestParameters: { principalId, region: '', sourceIPAddress: host },
    responseElements: {
      ...record.responseElements,
      'x-minio-deployment-id': '',
      'x-minio-origin-endpoint': '',
    },
    s3: { ...record.s3, object },
    source: { host, port: '', userAgent: '' },
  };
}

/** MinIO writes standard headers in lower case, and metadata with a capital after each hyphen. */
function descriptionOf(event: BucketEvent) {
  const { contentType = 'binary/octet-stream', headers = [], metadata = [] } = event;
  const own = metadata.map(([name, value]) => [
    `x-amz-meta-${name}`.toLowerCase().replace(/(^|-)[a-z]/g, (start) => start.toUpperCase()),
    textOf(value),
  ]);
  const standard = headers.map(([name, value]) => [name, textOf(value)]);
  const userMetadata = Object.fromEntries([...own, ['content-type', contentType], ...standard]);
  return { contentType, userMetadata };
}

/** The value of a header is stored with a character for each byte, and those are mostly UTF-8. */
function textOf(value: string): string {
  const bytes = Buffer.from(value, 'latin1');
  return bytes.toString('latin1') === value && isUtf8(bytes) ? bytes.toString() : value;
}
