/** The element `Condition` of a statement. */
import { isInRange, parseRange } from '../ip-ranges.js';
import { CALLER_KEYS, type ConditionKey, parseKey, type RequestValues } from './condition-keys.js';
import { findImpossible, type Impossible } from './condition-values.js';
import { isFixed, matches, parsePattern, readsUnknown } from './patterns.js';
import { malformedPolicy, objectIn, shown, textsIn } from './policy-errors.js';
import { isListKey, policySpellings, USER_ARN } from './spellings.js';

export interface Condition {
  /** As the policy writes it, for an explanation. */
  readonly text: string;
  /** It holds only for certain users or networks, so it keeps a statement from being public. */
  readonly limitsCallers: boolean;
  readonly key: ConditionKey;
  /** The key as the policy writes it. */
  readonly name: string;
  readonly isNegated: boolean;
  /** The users whom its values name without a wildcard. */
  readonly users: readonly string[];
  /** A value that no request can have. */
  readonly impossible: Impossible | undefined;
  /** A value with a `*` that its operator takes as a plain character. */
  readonly starred: string | undefined;
  /** Whether its key, or a variable in its values, is a claim that is unknown. */
  readsUnknown(values: RequestValues): boolean;
  /** A condition that reads an unknown claim holds in a `Deny`, and never in an `Allow`. */
  holds(values: RequestValues, isDeny?: boolean): boolean;
}

/** What it costs to compare two numbers, times or addresses, in characters of a text. */
const COMPARISON_STEPS = 200;

/** Compares a value of the request with one of the policy. */
type Test = (given: string, values: RequestValues) => boolean;
/** Undefined if the operator cannot take this value. */
type Operator = (wanted: string, hasVariables: boolean) => Test | undefined;

const text =
  (hasWildcards: boolean, ignoresCase = false): Operator =>
  (wanted, hasVariables) => {
    const pattern = parsePattern(wanted, { hasWildcards, hasVariables });
    return (given, values) => matches(pattern, given, values, ignoresCase);
  };

const numberOf = (value: string): number => (/^-?\d+(\.\d+)?$/.test(value) ? +value : Number.NaN);

const ISO_TIME = /^\d{4}-\d\d-\d\d(T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d))?$/;
const timeOf = (value: string): number =>
  ISO_TIME.test(value) ? Date.parse(value) : 1000 * numberOf(value);

const ORDERS: Readonly<Record<string, (given: number, wanted: number) => boolean>> = {
  Equals: (given, wanted) => given === wanted,
  LessThan: (given, wanted) => given < wanted,
  LessThanEquals: (given, wanted) => given <= wanted,
  GreaterThan: (given, wanted) => given > wanted,
  GreaterThanEquals: (given, wanted) => given >= wanted,
};

function ordered(family: string, parse: (value: string) => number): [string, Operator][] {
  return Object.entries(ORDERS).map(([name, compare]) => [
    family + name,
    (wanted) => {
      const bound = parse(wanted);
      return Number.isNaN(bound) ? undefined : (given) => compare(parse(given), bound);
    },
  ]);
}

const bool: Operator = (wanted) =>
  /^(true|false)$/i.test(wanted)
    ? (given) => given.toLowerCase() === wanted.toLowerCase()
    : undefined;

/** The negated ones are derived by taking `Not` out of their names. */
const OPERATORS = new Map<string, Operator>([
  ['StringEquals', text(false)],
  ['StringEqualsIgnoreCase', text(false, true)],
  ['StringLike', text(true)],
  ['ArnEquals', text(true)],
  ['ArnLike', text(true)],
  ...ordered('Numeric', numberOf),
  ...ordered('Date', timeOf),
  ['Bool', bool],
  ['Null', bool],
  [
    'IpAddress',
    (wanted) => {
      const range = parseRange(wanted);
      return range && ((given) => isInRange(range, given));
    },
  ],
]);
const NEGATED = /^((String|Arn|Numeric|Date)Not(Equals|Like)(IgnoreCase)?|NotIpAddress)$/;

export function parseConditions(element: unknown, hasVariables: boolean): Condition[] {
  return Object.entries(objectIn(element, 'Condition')).flatMap(([operator, keys]) => {
    const entries = Object.entries(objectIn(keys, operator));
    if (entries.length === 0) throw malformedPolicy(`${shown(operator)} names no condition key`);
    return entries.map(([key, wanted]) => {
      const list = [wanted].flat().map((one) => (typeof one === 'object' ? one : String(one)));
      return parseCondition(operator, key, textsIn(list, key), hasVariables);
    });
  });
}

function parseCondition(
  operator: string,
  keyName: string,
  written: readonly string[],
  hasVariables: boolean,
): Condition {
  const [, set, full = '', ifExists] =
    /^(?:(ForAllValues|ForAnyValue):)?(\w+?)(IfExists)?$/.exec(operator) ?? [];
  const isNegated = NEGATED.test(full);
  const name = isNegated ? full.replace('Not', '') : full;
  const make = OPERATORS.get(name);
  if (make === undefined || (name === 'Null' && operator !== name)) {
    throw malformedPolicy(`this store does not know the condition operator ${shown(operator)}`);
  }
  const key = parseKey(keyName)?.key;
  if (key === undefined) {
    const what = `this store cannot enforce a condition on ${shown(keyName)}`;
    throw malformedPolicy(`${what}. ${adviceOnKey(keyName)}`);
  }
  const isOfText = /^(String|Arn)/.test(name);
  const wanted = isOfText ? written.flatMap((one) => policySpellings(key, one)) : written;
  const exact = isOfText && !name.endsWith('IgnoreCase') ? wanted : [];
  const tests = wanted.map((value) => {
    const test = make(value, hasVariables);
    if (test !== undefined) return { value, test };
    throw malformedPolicy(`${shown(value)} is no value for ${operator}`);
  });
  const comparisons = (name === 'Null' ? [] : tests).map(({ value, test }) => ({
    operator: name,
    value,
    fits: (given: string) => test(given, () => undefined),
  }));
  const patterns = (isOfText ? wanted : [])
    .map((value) => parsePattern(value, { hasWildcards: false, hasVariables }))
    .filter((pattern) => !isFixed(pattern));
  const isUnsure = (values: RequestValues): boolean =>
    values.isUnknown !== undefined &&
    (values.isUnknown(keyName) || patterns.some((one) => readsUnknown(one, values)));
  const isLiteral = name.startsWith('StringEquals') && !key.startsWith('s3:if-');
  return {
    text: `${operator} ${keyName} ${shown(written.length === 1 ? written[0] : written)}`,
    limitsCallers: operator === name && limitsCallers(name, key, wanted),
    key,
    name: keyName,
    isNegated,
    users: exact.flatMap((value) => userIn(key, value) ?? []),
    impossible: findImpossible(key, comparisons),
    starred: isLiteral ? written.find((one) => /\*(?!\})/.test(one)) : undefined,
    readsUnknown: isUnsure,
    holds(values, isDeny = false) {
      if (isUnsure(values)) return isDeny;
      const given = values(keyName) ?? [];
      const isWanted = (value: string): boolean => {
        // A pattern counts its own steps.
        if (!isOfText) values.spend?.(tests.length * (value.length + COMPARISON_STEPS));
        return tests.some(({ test }) => test(value, values));
      };
      const isAbsent = given.length === 0 || (key === 's3:prefix' && given[0] === '');
      if (name === 'Null') return isWanted(String(isAbsent));
      // Stores differ on whether the negation or the set comes first, so this allows the least.
      if (isAbsent && set && isNegated && key.startsWith('jwt:')) return isDeny;
      if (isAbsent && (ifExists !== undefined || set === 'ForAllValues')) return true;
      const passes = (value: string): boolean => isWanted(value) !== isNegated;
      // One item of a list must neither carry the others past an Allow nor hide them from a Deny.
      const isAllByDefault = isListKey(key) && !isAbsent ? !isDeny : isNegated;
      const needsAll = set === undefined ? isAllByDefault : set === 'ForAllValues';
      return needsAll ? given.every(passes) : given.some(passes);
    },
  };
}

function userIn(key: ConditionKey, value: string): string | undefined {
  if (!CALLER_KEYS.includes(key) || /[*?$]|^(anonymous)?$/.test(value)) return undefined;
  if (key !== 'aws:PrincipalArn') return value;
  return value.startsWith(USER_ARN) ? value.slice(USER_ARN.length) : undefined;
}

function adviceOnKey(name: string): string {
  if (/^aws:(ViaAWSService|CalledVia)/i.test(name)) {
    return 'No request comes through a service of Amazon here, so take that key out';
  }
  if (/^s3:TlsVersion$/i.test(name)) {
    return 'It takes no TLS before 1.2, so deny with Bool on aws:SecureTransport instead';
  }
  return 'Remove the condition, or use a key that the page Access of the manual lists';
}

/** As at Amazon, a network that is wider than /8, or /32 in IPv6, counts as the public. */
function limitsCallers(operator: string, key: ConditionKey, wanted: readonly string[]): boolean {
  if (operator === 'IpAddress') {
    const isNarrow = (value: string): boolean =>
      (parseRange(value)?.bits ?? 0) >= (value.includes(':') ? 32 : 8);
    return key === 'aws:SourceIp' && wanted.every(isNarrow);
  }
  const syntax = { hasWildcards: true, hasVariables: true };
  return (
    CALLER_KEYS.includes(key) &&
    /^(String|Arn)/.test(operator) &&
    wanted.every((value) => isFixed(parsePattern(value, syntax)) && !/^anonymous$/i.test(value))
  );
}
