import { StoreError } from '../model/errors.js';
import { S3_VOLUME } from '../model/namespace.js';

/** Parses `bucket`, a bucket of S3's volume, or `/volume/bucket`. */
export function parseBucket(text: string): { volume: string; bucket: string } {
  const match = typeof text === 'string' ? /^(?:\/([^/]+)\/)?([^/]+)$/.exec(text) : null;
  if (match?.[2] !== undefined) return { volume: match[1] ?? S3_VOLUME, bucket: match[2] };
  throw new StoreError(
    'InvalidName',
    `${JSON.stringify(text)} does not name a bucket: write BUCKET or /VOLUME/BUCKET`,
  );
}

/** Splits `bucket/key`, `s3://bucket/key` or `/volume/bucket/key`. The key may be empty. */
export function parseKeyPath(text: string): { bucket: string; key: string } {
  const match = /^((?:\/[^/]+\/)?[^/]+)(?:\/(.*))?$/s.exec(text.replace(/^s3:\/\//, ''));
  if (match?.[1] !== undefined) return { bucket: match[1], key: match[2] ?? '' };
  throw new StoreError(
    'InvalidName',
    `${JSON.stringify(text)} does not name a key: write BUCKET/KEY or /VOLUME/BUCKET/KEY`,
  );
}
