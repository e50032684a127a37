/** What a condition can ask about a request. A policy that names any other key is refused. */

export interface RequestValues {
  /** The values that a request has for a key, which is in any case. Undefined if it has none. */
  (key: string): readonly string[] | undefined;
  /** Counts the steps of a comparison, and throws when a decision has taken too many. */
  readonly spend?: (steps: number) => void;
  /** Whether the key names a claim that the user may or may not have, with any value. */
  readonly isUnknown?: (key: string) => boolean;
}

/** Only the users of an OpenID provider, and their service accounts, have values for these. */
export const CLAIM_KEYS = [
  'jwt:sub',
  'jwt:iss',
  'jwt:aud',
  'jwt:email',
  'jwt:preferred_username',
  'jwt:groups',
] as const;

/** Every action has these. */
export const COMMON_KEYS = [
  'aws:username',
  'aws:userid',
  'aws:PrincipalAccount',
  'aws:PrincipalArn',
  'aws:PrincipalType',
  'aws:PrincipalIsAWSService',
  'aws:ResourceAccount',
  'aws:CurrentTime',
  'aws:EpochTime',
  'aws:SourceIp',
  'aws:SecureTransport',
  'aws:Referer',
  'aws:UserAgent',
  's3:ResourceAccount',
  's3:authType',
  's3:signatureversion',
  's3:signatureAge',
  's3:x-amz-content-sha256',
  ...CLAIM_KEYS,
] as const;

/** `operations.ts` says which actions have these. The name of a tag follows a final slash. */
export const ACTION_KEYS = [
  's3:prefix',
  's3:delimiter',
  's3:max-keys',
  's3:VersionId',
  's3:LocationConstraint',
  's3:ExistingObjectTag/',
  's3:RequestObjectTag/',
  's3:RequestObjectTagKeys',
  's3:ObjectCreationOperation',
  's3:if-match',
  's3:if-none-match',
  's3:object-lock-mode',
  's3:object-lock-retain-until-date',
  's3:object-lock-remaining-retention-days',
  's3:object-lock-legal-hold',
  's3:x-amz-acl',
  's3:x-amz-grant-read',
  's3:x-amz-grant-write',
  's3:x-amz-grant-read-acp',
  's3:x-amz-grant-write-acp',
  's3:x-amz-grant-full-control',
  's3:x-amz-copy-source',
  's3:x-amz-metadata-directive',
  's3:x-amz-storage-class',
  's3:x-amz-object-ownership',
  's3:x-amz-server-side-encryption',
  's3:x-amz-server-side-encryption-customer-algorithm',
  's3:x-amz-server-side-encryption-aws-kms-key-id',
  's3:x-amz-website-redirect-location',
] as const;

export type ActionKey = (typeof ACTION_KEYS)[number];
export type ConditionKey = ActionKey | (typeof COMMON_KEYS)[number];

/** These have one value for each user, so a statement that fixes one is not public. */
export const CALLER_KEYS: readonly ConditionKey[] = [
  'aws:username',
  'aws:userid',
  'aws:PrincipalAccount',
  'aws:PrincipalArn',
];

const KEYS = new Map<string, ConditionKey>(
  [...COMMON_KEYS, ...ACTION_KEYS].map((key) => [key.toLowerCase(), key]),
);

/** A key as the lists above spell it, and the name of its tag, whose case matters. */
export function parseKey(text: string): { key: ConditionKey; tag: string } | undefined {
  const end = text.indexOf('/') + 1 || text.length;
  const key = KEYS.get(text.slice(0, end).toLowerCase());
  const tag = text.slice(end);
  return key === undefined || (key.endsWith('/') && tag === '') ? undefined : { key, tag };
}

export function isCommonKey(key: ConditionKey): boolean {
  return (COMMON_KEYS as readonly string[]).includes(key);
}
