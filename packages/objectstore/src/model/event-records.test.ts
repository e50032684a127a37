import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventMessage, minioRecord } from './event-records.js';
import type { BucketEvent } from './events.js';

const EVENT: BucketEvent = {
  name: 'ObjectCreated:Put',
  timeMs: 0,
  sequence: 255,
  volume: 's3v',
  bucket: 'photos',
  bucketOwner: 'ann',
  key: 'a/b (é).jpg',
  user: 'bob',
  size: 3,
  etag: 'e',
  headers: [['cache-control', 'no-cache']],
  metadata: [
    ['owner-id', Buffer.from('Åse').toString('latin1')],
    ['native', 'Åse €'],
  ],
};
const SEQUENCER = '00000000000000FF';

test("Amazon's record has every field that the parsers of Powertools demand", () => {
  assert.deepEqual(JSON.parse(JSON.stringify(eventMessage(EVENT, 'amazon', 'rule'))), {
    EventName: 's3:ObjectCreated:Put',
    Key: 'photos/a/b (é).jpg',
    Records: [
      {
        eventVersion: '2.1',
        eventSource: 'aws:s3',
        awsRegion: 'us-east-1',
        eventTime: '1970-01-01T00:00:00.000Z',
        eventName: 'ObjectCreated:Put',
        userIdentity: { principalId: 'bob' },
        requestParameters: { sourceIPAddress: '0.0.0.0' },
        responseElements: { 'x-amz-request-id': SEQUENCER, 'x-amz-id-2': SEQUENCER },
        s3: {
          s3SchemaVersion: '1.0',
          configurationId: 'rule',
          bucket: {
            name: 'photos',
            ownerIdentity: { principalId: 'ann' },
            arn: 'arn:aws:s3:::photos',
          },
          object: { key: 'a/b+(%C3%A9).jpg', size: 3, eTag: 'e', sequencer: SEQUENCER },
        },
      },
    ],
  });
});

test("the source of Amazon's record is an IPv4 address, or the service for an expiry", () => {
  const sourceOf = (more: Partial<BucketEvent>) =>
    eventMessage({ ...EVENT, ...more }, 'amazon', '').Records[0]?.requestParameters;
  assert.deepEqual(
    [
      { sourceIp: '10.0.0.7' },
      { sourceIp: '::1' },
      { name: 'LifecycleExpiration:Delete' } as const,
    ].map(sourceOf),
    [
      { sourceIPAddress: '10.0.0.7' },
      { sourceIPAddress: '0.0.0.0', sourceIPv6Address: '::1' },
      { sourceIPAddress: 's3.amazonaws.com' },
    ],
  );
});

test("MinIO's record has its names, its encoding of the key, and the metadata", () => {
  const [record] = JSON.parse(JSON.stringify(eventMessage(EVENT, 'minio', 'rule'))).Records;
  assert.deepEqual(
    [record.eventVersion, record.eventSource, record.eventName, record.s3.configurationId],
    ['2.0', 'minio:s3', 's3:ObjectCreated:Put', 'Config'],
  );
  assert.deepEqual(record.s3.object, {
    key: 'a%2Fb+%28%C3%A9%29.jpg',
    size: 3,
    eTag: 'e',
    contentType: 'binary/octet-stream',
    userMetadata: {
      'X-Amz-Meta-Owner-Id': 'Åse',
      'X-Amz-Meta-Native': 'Åse €',
      'cache-control': 'no-cache',
      'content-type': 'binary/octet-stream',
    },
    sequencer: SEQUENCER,
  });
  const removal = minioRecord({ ...EVENT, size: undefined, etag: undefined, sourceIp: '::1' });
  assert.deepEqual(JSON.parse(JSON.stringify([removal.s3.object, removal.source.host])), [
    { key: EVENT.key, sequencer: SEQUENCER },
    '::1',
  ]);
});
