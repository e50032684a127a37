/** Finds out what each identity may do, by trying it. That changes the buckets. */
import { hash } from 'node:crypto';
import type { S3 } from '@aws-sdk/client-s3';
import { clientOf, ROOT } from '../content.test-support.js';
import { KEY_IDS } from './access-steps.test-support.js';
import { BUCKETS } from './object-steps.test-support.js';

export const ANYONE = 'anyone';
const Tagging = { TagSet: [{ Key: 'a', Value: 'b' }] };

/** It sends `Content-MD5`, which older releases need, and other checksums only if asked. */
export function plainClientOf(endpoint: string, id = ROOT.id): S3 {
  const s3 = clientOf(endpoint, id);
  s3.config.requestChecksumCalculation = async () => 'WHEN_REQUIRED';
  type Request = { body?: string | Buffer; headers: Record<string, string> };
  s3.middlewareStack.add(
    (next) => (args) => {
      const { body, headers } = args.request as Request;
      if (body) headers['content-md5'] = hash('md5', body, 'base64');
      return next(args);
    },
    { step: 'build' },
  );
  if (id === ANYONE) s3.middlewareStack.remove('httpSigningMiddleware');
  return s3;
}

/** Such as `alice get plain/probe`. */
export async function rightsAt(endpoint: string): Promise<Set<string>> {
  const rights = new Set<string>();
  const root = plainClientOf(endpoint);
  for (const id of [ANYONE, ...KEY_IDS]) {
    const s3 = plainClientOf(endpoint, id);
    const attempt = async (what: string, call: Promise<unknown>): Promise<void> => {
      await call.then(
        () => rights.add(`${id} ${what}`),
        (error) => {
          if (error.name === 'NoSuchBucketPolicy') rights.add(`${id} ${what}`);
          else if (error.$metadata?.httpStatusCode !== 403)
            throw new Error(`${id} ${what}`, { cause: error });
        },
      );
    };
    for (const Bucket of BUCKETS) {
      await attempt(`list ${Bucket}`, s3.listObjectsV2({ Bucket, Prefix: 'none' }));
      await attempt(`list-versions ${Bucket}`, s3.listObjectVersions({ Bucket, Prefix: 'none' }));
      await attempt(`get-policy ${Bucket}`, s3.getBucketPolicy({ Bucket }));
      await attempt(`tag-bucket ${Bucket}`, s3.putBucketTagging({ Bucket, Tagging }));
      for (const Key of ['probe', 'in/probe']) {
        const [object, path] = [{ Bucket, Key }, `${Bucket}/${Key}`];
        const upload = { ...object, Body: 'x', ACL: 'public-read' } as const;
        const version = {
          ...object,
          VersionId: (await root.putObject(upload)).VersionId ?? 'null',
        };
        await attempt(`get ${path}`, s3.headObject(object));
        await attempt(`get-version ${path}`, s3.headObject(version));
        await attempt(`get-tags ${path}`, s3.getObjectTagging(object));
        await attempt(`tag ${path}`, s3.putObjectTagging({ ...object, Tagging }));
        await attempt(`put ${path}`, s3.putObject({ ...object, Body: 'y' }));
        await attempt(`get-own ${path}`, s3.headObject(object));
        await attempt(`delete ${path}`, s3.deleteObject(object));
        if (Bucket !== 'locked') await attempt(`delete-version ${path}`, s3.deleteObject(version));
      }
    }
  }
  return rights;
}
