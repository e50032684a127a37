/** What `mc anonymous set` makes of a bucket's policy. */
import { badArgument } from 'kontiki/cli';
import { matches, parsePattern } from '../../model/access/patterns.js';
import { ARN, parsePolicy } from '../../model/access/policy.js';

const UPLOADS = ['PutObject', 'DeleteObject', 'AbortMultipartUpload', 'ListMultipartUploadParts'];
const NONE = { onObjects: [], onBucket: [] };
const ACTIONS = {
  none: NONE,
  private: NONE,
  download: { onObjects: ['GetObject'], onBucket: ['ListBucket'] },
  upload: { onObjects: UPLOADS, onBucket: ['ListBucketMultipartUploads'] },
  public: {
    onObjects: ['GetObject', ...UPLOADS],
    onBucket: ['ListBucket', 'ListBucketMultipartUploads'],
  },
} as const;

export type Permission = keyof typeof ACTIONS;
export const PERMISSIONS = Object.keys(ACTIONS);

type Written = Readonly<Record<string, unknown>>;

/** What is left of an Allow for anyone when the keys below `prefix` are taken out of it. */
function outside(statement: Written, bucket: string, prefix: string): Written[] {
  if (prefix === '') return [];
  const start = `${ARN}${bucket}/${prefix}`;
  const named = [statement['Resource'] ?? '*'].flat() as string[];
  const Resource = named.filter((one) => !one.startsWith(start));
  const syntax = { hasWildcards: true, hasVariables: true };
  if (Resource.some((one) => matches(parsePattern(one, syntax), start))) {
    const next = `Run \`mc anonymous set none\` on ${bucket} first`;
    throw badArgument(`anyone has rights on more than ${bucket}/${prefix}. ${next}`);
  }
  return Resource.length === 0 ? [] : [{ ...statement, Resource }];
}

/**
 * Replaces what anyone is allowed below the prefix. Denials and the statements for users stay.
 * Undefined if no statement is left.
 */
export function withAnonymous(
  policy: string | undefined,
  permission: Permission,
  bucket: string,
  prefix: string,
): string | undefined {
  if (/[*?]|\$\{/.test(prefix)) throw badArgument(`${prefix}: write a prefix without wildcards`);
  const parsed = policy === undefined ? [] : parsePolicy(policy, bucket);
  const document = JSON.parse(policy ?? '{"Version":"2012-10-17","Statement":[]}');
  const Statement = [document.Statement].flat().flatMap((one: Written, at) => {
    const isForAnyone = !parsed[at]?.isDeny && parsed[at]?.principal?.users.includes('*');
    return isForAnyone ? outside(one, bucket, prefix) : [one];
  });
  const allow = (actions: readonly string[], path: string): void => {
    const Action = actions.map((action) => `s3:${action}`);
    Statement.push({ Effect: 'Allow', Principal: { AWS: ['*'] }, Action, Resource: [ARN + path] });
  };
  const { onObjects, onBucket } = ACTIONS[permission];
  if (onObjects.length > 0) {
    if (prefix === '') allow(['GetBucketLocation', ...onBucket], bucket);
    allow(onObjects, `${bucket}/${prefix}*`);
  }
  return Statement.length === 0 ? undefined : JSON.stringify({ ...document, Statement });
}
