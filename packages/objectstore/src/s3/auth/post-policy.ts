/** The signature and the policy of a form upload. Field names are in lower case. */
import { invalidArgument, S3Error } from '../errors.js';
import { parseIsoDate } from '../http/encoding.js';
import { isSameSignature, type Signing, signatureMismatch } from './credentials.js';
import { signV2 } from './sigv2.js';
import { ALGORITHM, CREDENTIAL_FORM, parseCredential, parseTime, signV4 } from './sigv4.js';

type Fields = ReadonlyMap<string, string>;

export interface FormCredentials {
  readonly accessKeyId: string;
  readonly version: Signing['version'];
  /** When it was signed. Version 2 does not say. */
  readonly timeMs?: number;
  /** In base64. */
  readonly policy: string;
  /** Throws unless the policy was signed with this secret. */
  verify(secret: string): void;
}

export interface SizeRange {
  readonly min: number;
  readonly max: number;
}

type Condition =
  | { readonly operator: 'eq' | 'starts-with'; readonly field: string; readonly value: string }
  | ({ readonly operator: 'content-length-range' } & SizeRange);

const CREDENTIAL_FIELDS = ['policy', 'signature', 'x-amz-signature', 'awsaccesskeyid'];

/** Undefined if the form has no credentials. */
export function readFormCredentials(fields: Fields): FormCredentials | undefined {
  const isV4 = fields.has('x-amz-credential') || fields.has('x-amz-signature');
  if (!isV4 && !CREDENTIAL_FIELDS.some((name) => fields.has(name))) return undefined;
  const required = (name: string): string => {
    const value = fields.get(name);
    if (value === undefined) throw invalidArgument(name, `The form needs ${name} before the file.`);
    return value;
  };
  const policy = required('policy');
  const signature = required(isV4 ? 'x-amz-signature' : 'signature');
  const check = (expected: string): void => {
    if (isSameSignature(expected, signature)) return;
    throw signatureMismatch({ StringToSign: policy, SignatureProvided: signature });
  };
  if (!isV4) {
    const accessKeyId = required('awsaccesskeyid');
    return {
      accessKeyId,
      policy,
      version: 'AWS',
      verify: (secret) => check(signV2(secret, policy)),
    };
  }
  if (required('x-amz-algorithm') !== ALGORITHM) {
    throw invalidArgument('x-amz-algorithm', `The algorithm must be ${ALGORITHM}.`);
  }
  const credential = parseCredential(required('x-amz-credential'));
  if (credential === undefined) {
    throw invalidArgument('x-amz-credential', `The form is wrong: ${CREDENTIAL_FORM}.`);
  }
  const { accessKeyId, scope } = credential;
  // The signature covers the day, and the policy may leave the field to whoever sends the form.
  const day = scope.slice(0, 8);
  const date = fields.get('x-amz-date');
  const timeMs = (date?.startsWith(day) && parseTime(date)) || parseTime(`${day}T000000Z`);
  return {
    accessKeyId,
    policy,
    timeMs: timeMs ?? 0,
    version: ALGORITHM,
    verify: (secret) => check(signV4(secret, scope, policy)),
  };
}

/** Throws unless the policy allows these fields, `bucket` among them. Returns the allowed sizes. */
export function checkPolicy(policy: string, fields: Fields, nowMs: number): SizeRange {
  const denied = (problem: string): S3Error =>
    new S3Error('AccessDenied', `Invalid according to Policy: ${problem}`);
  const { expiresMs, conditions } = parsePolicy(policy);
  if (nowMs >= expiresMs) throw denied('Policy expired.');
  const covered = new Set(CREDENTIAL_FIELDS);
  let min = 0;
  let max = Number.POSITIVE_INFINITY;
  for (const condition of conditions) {
    if (condition.operator === 'content-length-range') {
      min = Math.max(min, condition.min);
      max = Math.min(max, condition.max);
      continue;
    }
    const { operator, field, value } = condition;
    const given = fields.get(field) ?? '';
    // A browser takes the last of several content types, so each must match.
    const items = field === 'content-type' ? given.split(/, */) : [given];
    if (operator === 'eq' ? given !== value : !items.every((item) => item.startsWith(value))) {
      throw denied(`Policy Condition failed: ${JSON.stringify([operator, `$${field}`, value])}`);
    }
    covered.add(field);
  }
  const extra = [...fields.keys()].filter((name) => !covered.has(name) && !/^x-ignore-/.test(name));
  if (extra.length > 0) throw denied(`Extra input fields: ${extra.join(', ')}`);
  return { min, max };
}

function invalidPolicy(problem: string, cause?: unknown): S3Error {
  return new S3Error('InvalidPolicyDocument', `The policy is not valid: ${problem}.`, { cause });
}

function parsePolicy(base64: string): { expiresMs: number; conditions: Condition[] } {
  let document: { expiration?: unknown; conditions?: unknown } | null;
  try {
    // Policies may escape a dollar sign, which JSON does not know.
    const text = Buffer.from(base64, 'base64').toString();
    document = JSON.parse(text.replace(/\\./g, (pair) => (pair === '\\$' ? '$' : pair)));
  } catch (cause) {
    throw invalidPolicy('it must be JSON in base64', cause);
  }
  const { expiration, conditions } = document ?? {};
  const expiresMs = typeof expiration === 'string' ? parseIsoDate(expiration) : undefined;
  if (expiresMs === undefined) throw invalidPolicy('it needs an expiration in ISO 8601');
  if (!Array.isArray(conditions)) throw invalidPolicy('it needs a list of conditions');
  return { expiresMs, conditions: conditions.map(parseCondition) };
}

function parseCondition(item: unknown): Condition {
  let parts: readonly unknown[] = [];
  if (Array.isArray(item)) {
    parts = item;
  } else if (typeof item === 'object' && item !== null) {
    parts = Object.entries(item).flatMap(([name, value]) => ['eq', `$${name}`, value]);
  }
  const [name, first, second] = parts.map((part) => (typeof part === 'number' ? `${part}` : part));
  if (
    parts.length === 3 &&
    typeof name === 'string' &&
    typeof first === 'string' &&
    typeof second === 'string'
  ) {
    const operator = name.toLowerCase();
    if (operator === 'content-length-range' && /^\d+$/.test(first) && /^\d+$/.test(second)) {
      return { operator, min: Number(first), max: Number(second) };
    }
    if ((operator === 'eq' || operator === 'starts-with') && first.startsWith('$')) {
      return { operator, field: first.slice(1).toLowerCase(), value: second };
    }
  }
  throw invalidPolicy('a condition must be eq, starts-with or content-length-range');
}
