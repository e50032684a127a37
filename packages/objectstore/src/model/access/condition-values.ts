/**
 * The values that each condition key can have. A comparison with any other has the same result for
 * every request, so its statement does not do what it says (S3-71c).
 */
import { isIP } from 'node:net';
import { CANNED_ACLS, GROUP_URIS } from './acl.js';
import type { ConditionKey } from './condition-keys.js';
import { isFixed, mayBeginWith, type Pattern, parsePattern } from './patterns.js';
import { shown } from './policy-errors.js';
import { USER_ARN } from './spellings.js';

/** One value of a condition. */
export interface Comparison {
  /** Without `Not`, a prefix or `IfExists`. */
  readonly operator: string;
  readonly value: string;
  /** Whether a request with this value fits it. */
  fits(given: string): boolean;
}

export interface Impossible {
  readonly value: string;
  /** What to write in its place. */
  readonly form: string;
  /** A request to Amazon can have it, so it is no slip of the pen. */
  readonly isAmazons?: true;
}

/** Undefined if some request can fit the comparison. */
type ValueType = (comparison: Comparison) => Omit<Impossible, 'value'> | undefined;

const isOfText = (operator: string): boolean => /^(String|Arn)/.test(operator);

/** A policy of 2008 with a variable is refused before this. */
const patternOf = ({ operator, value }: Comparison): Pattern =>
  parsePattern(value, { hasWildcards: /Like|^Arn/.test(operator), hasVariables: true });

const TEXT: ValueType = () => undefined;

/** The lists have all of Amazon's values, also those that this store refuses in a request. */
function oneOf(...values: string[]): ValueType {
  const plain = (text: string): string => text.toLowerCase().replace(/[^a-z\d*]/g, '');
  return (comparison) => {
    const { operator, value, fits } = comparison;
    const isText = isOfText(operator);
    if (isText && patternOf(comparison).some((one) => typeof one === 'object')) return undefined;
    if (values.some(fits)) return undefined;
    const all = `one of ${values.join(', ')}`;
    if (!isText) return { form: `StringEquals or StringNotEquals, with ${all}` };
    const meant = values.find((one) => plain(one) === plain(value));
    if (meant !== undefined) return { form: shown(meant) };
    const hasWildcard = operator.startsWith('StringEquals') && /[*?]/.test(value);
    return { form: hasWildcard ? `${all}. Wildcards need StringLike or StringNotLike` : all };
  };
}

interface Form {
  /** The operators that fit it, besides those of texts. */
  readonly operators?: RegExp;
  readonly isValue: (text: string) => boolean;
  /** Of a pattern with wildcards, only the characters are checked. */
  readonly character?: RegExp;
  readonly form: string;
}

function ofForm({ operators, isValue, character = /./s, form }: Form): ValueType {
  return (comparison) => {
    const { operator } = comparison;
    if (!isOfText(operator)) return operators?.test(operator) ? undefined : { form };
    const pattern = patternOf(comparison);
    const isPossible =
      isFixed(pattern) && !operator.endsWith('IgnoreCase')
        ? isValue(pattern.join(''))
        : pattern.every((one) => typeof one !== 'string' || character.test(one));
    return isPossible ? undefined : { form };
  };
}

const BOOLEAN = oneOf('true', 'false');
const NUMBER = ofForm({
  // A date can be a number of seconds.
  operators: /^(Numeric|Date)/,
  isValue: (text) => /^(0|-?[1-9]\d*)$/.test(text),
  character: /[\d-]/,
  form: 'a whole number, with an operator such as NumericLessThan',
});
const TIME = ofForm({
  operators: /^Date/,
  isValue: (text) => /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/.test(text),
  character: /[\dTZ:.-]/i,
  form: 'a time such as 2030-01-31T12:00:00Z, with an operator such as DateLessThan',
});
const ADDRESS = ofForm({
  operators: /^IpAddress$/,
  isValue: (text) => isIP(text) !== 0,
  character: /[\da-f:.]/i,
  form: 'an address or a network, with IpAddress or NotIpAddress',
});
const GRANTEE = ofForm({
  isValue: (text) =>
    /^id=./.test(text) || Object.values(GROUP_URIS).some((uri) => text === `uri=${uri}`),
  form: `id=USER, or a group such as uri=${GROUP_URIS.AllUsers}`,
});
const PAYLOAD_HASH = ofForm({
  isValue: (text) => /^([\da-fA-F]{64}|UNSIGNED-PAYLOAD|STREAMING-[A-Z\d-]+)$/.test(text),
  form: 'UNSIGNED-PAYLOAD, a value that begins with STREAMING-, or a SHA-256 in hexadecimal',
});

const isExact = (operator: string): boolean =>
  isOfText(operator) && !operator.endsWith('IgnoreCase');

const COPY_SOURCE: ValueType = ({ operator, value }) =>
  isExact(operator) && value.includes('?versionId=')
    ? { form: 'BUCKET/KEY, without a version', isAmazons: true }
    : undefined;

const PRINCIPAL_ARN: ValueType = ({ operator, value }) => {
  if (!isExact(operator)) return undefined;
  const pattern = parsePattern(value, { hasWildcards: true, hasVariables: true });
  const hasPath = pattern.indexOf('/') !== pattern.lastIndexOf('/');
  if (mayBeginWith(pattern, USER_ARN) && !hasPath) return undefined;
  return { form: `${USER_ARN}NAME, since the store has no roles or paths`, isAmazons: true };
};

const STORAGE_CLASSES = `STANDARD REDUCED_REDUNDANCY STANDARD_IA ONEZONE_IA INTELLIGENT_TIERING
  GLACIER GLACIER_IR DEEP_ARCHIVE OUTPOSTS SNOW EXPRESS_ONEZONE FSX_OPENZFS FSX_ONTAP
  AWS_BACKUP_WARM AWS_BACKUP_LOW_COST_WARM`.split(/\s+/);

const TYPES: Readonly<Record<ConditionKey, ValueType>> = {
  'aws:username': TEXT,
  'aws:userid': TEXT,
  'aws:PrincipalAccount': TEXT,
  'aws:PrincipalArn': PRINCIPAL_ARN,
  'aws:PrincipalType': oneOf(
    'User',
    'Anonymous',
    'Account',
    'AssumedRole',
    'FederatedUser',
    'Service',
  ),
  'aws:PrincipalIsAWSService': BOOLEAN,
  'aws:ResourceAccount': TEXT,
  'aws:CurrentTime': TIME,
  'aws:EpochTime': NUMBER,
  'aws:SourceIp': ADDRESS,
  'aws:SecureTransport': BOOLEAN,
  'aws:Referer': TEXT,
  'aws:UserAgent': TEXT,
  's3:ResourceAccount': TEXT,
  's3:authType': oneOf('REST-HEADER', 'REST-QUERY-STRING', 'POST'),
  's3:signatureversion': oneOf('AWS', 'AWS4-HMAC-SHA256', 'AWS4-ECDSA-P256-SHA256'),
  's3:signatureAge': NUMBER,
  's3:x-amz-content-sha256': PAYLOAD_HASH,
  'jwt:sub': TEXT,
  'jwt:iss': TEXT,
  'jwt:aud': TEXT,
  'jwt:email': TEXT,
  'jwt:preferred_username': TEXT,
  'jwt:groups': TEXT,
  's3:prefix': TEXT,
  's3:delimiter': TEXT,
  's3:max-keys': NUMBER,
  's3:VersionId': TEXT,
  's3:LocationConstraint': TEXT,
  's3:ExistingObjectTag/': TEXT,
  's3:RequestObjectTag/': TEXT,
  's3:RequestObjectTagKeys': TEXT,
  's3:ObjectCreationOperation': BOOLEAN,
  's3:if-match': TEXT,
  's3:if-none-match': oneOf('*'),
  's3:object-lock-mode': oneOf('GOVERNANCE', 'COMPLIANCE'),
  's3:object-lock-retain-until-date': TIME,
  's3:object-lock-remaining-retention-days': NUMBER,
  's3:object-lock-legal-hold': oneOf('ON', 'OFF'),
  's3:x-amz-acl': oneOf(...CANNED_ACLS.keys()),
  's3:x-amz-grant-read': GRANTEE,
  's3:x-amz-grant-write': GRANTEE,
  's3:x-amz-grant-read-acp': GRANTEE,
  's3:x-amz-grant-write-acp': GRANTEE,
  's3:x-amz-grant-full-control': GRANTEE,
  's3:x-amz-copy-source': COPY_SOURCE,
  's3:x-amz-metadata-directive': oneOf('COPY', 'REPLACE'),
  's3:x-amz-storage-class': oneOf(...STORAGE_CLASSES),
  's3:x-amz-object-ownership': oneOf('ObjectWriter', 'BucketOwnerPreferred', 'BucketOwnerEnforced'),
  's3:x-amz-server-side-encryption': oneOf(
    'AES256',
    'aws:kms',
    'aws:kms:dsse',
    'aws:fsx',
    'aws:backup',
  ),
  's3:x-amz-server-side-encryption-customer-algorithm': oneOf('AES256'),
  's3:x-amz-server-side-encryption-aws-kms-key-id': TEXT,
  's3:x-amz-website-redirect-location': TEXT,
};

/** The first of a condition's values that no request can fit. */
export function findImpossible(
  key: ConditionKey,
  comparisons: readonly Comparison[],
): Impossible | undefined {
  for (const comparison of comparisons) {
    const found = TYPES[key](comparison);
    if (found !== undefined) return { ...found, value: comparison.value };
  }
  return undefined;
}
