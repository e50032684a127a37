/** The policy of a bucket, and its public access block. */
import { isUtf8 } from 'node:buffer';
import { checkBucketPolicy } from '../../client/access/policy-checks.js';
import { aclOf, isPublicGrant } from '../../model/access/acl.js';
import { realNameOf } from '../../model/access/decide.js';
import { isPublicPolicy, MAX_POLICY_BYTES, parsePolicy } from '../../model/access/policy.js';
import { readBody, readXml } from '../body/transfer.js';
import { type BucketCall, changeBucket, requireCurrent } from '../call.js';
import { S3Error } from '../errors.js';
import { NO_CONTENT, type Reply } from '../http/reply.js';
import { PUBLIC_ACCESS_BLOCK } from '../xml/documents.js';
import { leaf, root } from '../xml/write.js';

export function getBucketPolicy({ bucket }: BucketCall): Reply {
  if (bucket.policy !== undefined) return { json: bucket.policy };
  throw new S3Error('NoSuchBucketPolicy', 'The bucket policy does not exist', {
    fields: { BucketName: bucket.name },
  });
}

export async function putBucketPolicy(call: BucketCall): Promise<Reply> {
  const body = await readBody(call, { maxBytes: 2 * MAX_POLICY_BYTES });
  if (!isUtf8(body)) throw new S3Error('MalformedPolicy', 'A policy must be saved as UTF-8.');
  const policy = body.toString().replace(/^\ufeff/, '');
  requireCurrent(call, 'policies');
  await checkBucketPolicy(call.om, policy, call.bucket);
  await changeBucket(call, 'policies', { policy });
  return NO_CONTENT;
}

export function getBucketPolicyStatus({ bucket }: BucketCall): Reply {
  const { policy } = bucket;
  const isPublic =
    aclOf(bucket).some(isPublicGrant) ||
    (policy !== undefined && isPublicPolicy(parsePolicy(policy, realNameOf(bucket))));
  return { xml: root('PolicyStatus', leaf('IsPublic', isPublic)) };
}

export function getPublicAccessBlock({ bucket: { publicAccessBlock: block } }: BucketCall): Reply {
  if (block === undefined) {
    const message = 'The bucket has no public access block.';
    throw new S3Error('NoSuchPublicAccessBlockConfiguration', message);
  }
  const xml = root(
    'PublicAccessBlockConfiguration',
    leaf('BlockPublicAcls', block.blockPublicAcls),
    leaf('IgnorePublicAcls', block.ignorePublicAcls),
    leaf('BlockPublicPolicy', block.blockPublicPolicy),
    leaf('RestrictPublicBuckets', block.restrictPublicBuckets),
  );
  return { xml };
}

export async function putPublicAccessBlock(call: BucketCall): Promise<Reply> {
  const xml = await readXml(call, PUBLIC_ACCESS_BLOCK);
  if (Object.values(xml).every((value) => value === undefined)) {
    const message = 'Must specify at least one configuration. DeletePublicAccessBlock removes all.';
    throw new S3Error('InvalidRequest', message);
  }
  const publicAccessBlock = {
    blockPublicAcls: xml.BlockPublicAcls ?? false,
    ignorePublicAcls: xml.IgnorePublicAcls ?? false,
    blockPublicPolicy: xml.BlockPublicPolicy ?? false,
    restrictPublicBuckets: xml.RestrictPublicBuckets ?? false,
  };
  await changeBucket(call, 'public access blocks', { publicAccessBlock });
  return {};
}
