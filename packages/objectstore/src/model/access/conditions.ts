/** The element `Condition` of a statement. */
import { isInRange, parseRange } from '../ip-ranges.js';
import { CALLER_KEYS, isConditionKey, type RequestValues } from './condition-keys.js';
import { isFixed, matches, parsePattern } from './patterns.js';
import { malformedPolicy, objectIn, shown, textsIn } from './policy-errors.js';

export interface Condition {
  /** As the policy writes it, for an explanation. */
  readonly text: string;
  /** It holds only for certain users or networks, so it keeps a statement from being public. */
  readonly limitsCallers: boolean;
  holds(values: RequestValues): boolean;
}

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
    (wanted) =>
      Number.isNaN(parse(wanted)) ? undefined : (given) => compare(parse(given), parse(wanted)),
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
  key: string,
  wanted: readonly string[],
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
  if (!isConditionKey(key)) {
    throw malformedPolicy(`this store cannot enforce a condition on ${shown(key)}`);
  }
  const tests = wanted.map((value) => {
    const test = make(value, hasVariables);
    if (test !== undefined) return test;
    throw malformedPolicy(`${shown(value)} is no value for ${operator}`);
  });
  return {
    text: `${operator} ${key} ${shown(wanted.length === 1 ? wanted[0] : wanted)}`,
    limitsCallers: operator === name && limitsCallers(name, key.toLowerCase(), wanted),
    holds(values) {
      const given = values(key) ?? [];
      const isWanted = (value: string): boolean => tests.some((test) => test(value, values));
      if (name === 'Null') return isWanted(String(given.length === 0));
      if (given.length === 0 && ifExists !== undefined) return true;
      const passes = (value: string): boolean => isWanted(value) !== isNegated;
      const needsAll = set === undefined ? isNegated : set === 'ForAllValues';
      return needsAll ? given.every(passes) : given.some(passes);
    },
  };
}

/** As at Amazon, a network that is wider than /8, or /32 in IPv6, counts as the public. */
function limitsCallers(operator: string, key: string, wanted: readonly string[]): boolean {
  if (operator === 'IpAddress') {
    const isNarrow = (value: string): boolean =>
      (parseRange(value)?.bits ?? 0) >= (value.includes(':') ? 32 : 8);
    return key === 'aws:sourceip' && wanted.every(isNarrow);
  }
  const syntax = { hasWildcards: true, hasVariables: true };
  return (
    CALLER_KEYS.includes(key) &&
    /^(String|Arn)/.test(operator) &&
    wanted.every((value) => isFixed(parsePattern(value, syntax)) && !/^anonymous$/i.test(value))
  );
}
