/** The policies that have a name, as at MinIO. */

const READS = ['s3:GetObject*', 's3:GetBucketLocation', 's3:ListBucket', 's3:ListAllMyBuckets'];

const KEY_POLICIES = new Map([
  ['readonly', READS],
  ['writeonly', ['s3:PutObject', 's3:AbortMultipartUpload', 's3:GetBucketLocation']],
  ['readwrite', ['s3:*']],
]);

const documentOf = (statement: object): string =>
  JSON.stringify({ Version: '2012-10-17', Statement: [{ Effect: 'Allow', ...statement }] });

export const KEY_POLICY_NAMES: readonly string[] = [...KEY_POLICIES.keys()];

/** The text of a policy that is given as its name, as JSON or as an object. */
export function keyPolicyText(policy: string | object): string {
  if (typeof policy !== 'string') return JSON.stringify(policy);
  const Action = KEY_POLICIES.get(policy);
  return Action === undefined ? policy : documentOf({ Action, Resource: 'arn:aws:s3:::*' });
}

/** `download` lets anyone read the objects, but not list them. */
export function bucketPolicyText(policy: string | object, bucket: string): string {
  if (typeof policy !== 'string') return JSON.stringify(policy);
  const statement = { Principal: { AWS: ['*'] }, Action: ['s3:GetObject'] };
  return policy === 'download'
    ? documentOf({ ...statement, Resource: [`arn:aws:s3:::${bucket}/*`] })
    : policy;
}

export const USE_ADMIN =
  "For an administrator's key, give no policy, but `--admin`, or `admin: true` in a file";

/** What to do in place of a name that MinIO has for a policy, and this store does not. */
export function adviceOnPolicyName(name: string, of: 'key' | 'bucket'): string | undefined {
  if (of === 'key') {
    return name === 'consoleAdmin' ? USE_ADMIN : undefined;
  }
  if (name === 'private' || name === 'none') {
    return 'A bucket without a policy is private: run `kontiki-objectstore policy remove BUCKET`';
  }
  if (name !== 'public' && name !== 'upload') return undefined;
  return 'With `download` anyone may read the objects. To allow more, write a policy in JSON';
}
