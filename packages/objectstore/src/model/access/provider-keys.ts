/**
 * What a policy of MinIO's says about LDAP, and about claims that this store does not record
 * (S3-71f). For MinIO's own users these keys have no value, not even `aws:groups` for the member of
 * a group. Only `ldap:username` has one: the user's name. So for those users the outcome of each
 * such condition and resource is known when the policy is read.
 */
import { CLAIM_KEYS } from './condition-keys.js';
import { parseConditions } from './conditions.js';
import { objectIn } from './policy-errors.js';
import { parsePolicyJson } from './policy-json.js';

type Members = Readonly<Record<string, unknown>>;

const RECORDED = `(?:${CLAIM_KEYS.join('|')})\\b`;
const UNRECORDED = `aws:groups|(?!${RECORDED})jwt:\\w+`;
const KEY = new RegExp(`^(${UNRECORDED}|ldap:(user|groups))$`);
const VARIABLE = new RegExp(`\\$(\\{(?:${UNRECORDED}|ldap:(?:user|groups))\\})`, 'g');
const LOGIN = /^sts:AssumeRoleWith(WebIdentity|LDAPIdentity|ClientGrants|Certificate|CustomToken)$/;
/** A variable that stands for a plain dollar sign. */
const DOLLAR = `\${$}`;

export interface Reduced {
  /** Absent if it is only about logins that the store does not serve. */
  readonly statement?: Members;
  /** The key or resource because of which the statement applies to nobody. */
  readonly obstacle?: string | undefined;
}

const withUserName = (value: unknown): unknown =>
  typeof value === 'string'
    ? value.replace(/(?<=\$\{)ldap:username(?=\})/g, 'aws:username')
    : value;

/** MinIO leaves a variable without a value as it is written. */
const asWritten = (value: unknown): unknown =>
  typeof value === 'string' ? value.replace(VARIABLE, (_, name) => DOLLAR + name) : value;

const mapped = (value: unknown, change: (one: unknown) => unknown): unknown =>
  Array.isArray(value) ? value.map(change) : change(value);

function holdsWithoutValue(operator: string, wanted: unknown, isDeny: boolean): boolean {
  const conditions = parseConditions({ [operator]: { 'aws:Referer': wanted } }, true);
  // Stores differ on whether the negation or the set comes first, so this allows the least.
  if (/^For\w+:\w+Not/.test(operator)) return isDeny;
  return conditions.every((one) => one.holds(() => undefined, isDeny));
}

function reduceConditions(given: unknown, isDeny: boolean) {
  let obstacle: string | undefined;
  const operators = Object.entries(objectIn(given, 'Condition')).flatMap(([operator, members]) => {
    const keys = objectIn(members, operator);
    const left = Object.entries(keys).flatMap(([key, value]) => {
      const wanted = mapped(value, (one) => asWritten(withUserName(one)));
      const isUserName = key === 'ldap:username' && !('aws:username' in keys);
      if (!KEY.test(key)) return [[isUserName ? 'aws:username' : key, wanted]];
      if (!holdsWithoutValue(operator, wanted, isDeny)) obstacle ??= key;
      return [];
    });
    // An operator that never had a key stays, and is refused later.
    return left.length === 0 && Object.keys(keys).length > 0
      ? []
      : [[operator, Object.fromEntries(left)]];
  });
  return { conditions: Object.fromEntries(operators), obstacle };
}

/** The statement as it is for the store's users. One that names no provider stays equal. */
export function withoutProviders(given: Members): Reduced {
  const statement = { ...given };
  let obstacle: string | undefined;
  const actions = [given['Action']].flat();
  const served = actions.filter((one) => typeof one !== 'string' || !LOGIN.test(one));
  if (served.length < actions.length) {
    if (served.length === 0) return {};
    statement['Action'] = served;
  }
  const [element, another] = ['Resource', 'NotResource'].filter((name) => name in given);
  if (element !== undefined && another === undefined) {
    statement[element] = mapped(given[element], withUserName);
    const all = [statement[element]].flat();
    const fitting = all.filter((one) => asWritten(one) === one);
    if (fitting.length < all.length) statement[element] = fitting;
    if (fitting.length === 0 && all.length > 0) {
      if (element === 'Resource') obstacle = `${all[0]}`;
      delete statement[element];
      statement['Resource'] = '*';
    }
  }
  if (given['Condition'] === undefined) return { statement, obstacle };
  const reduced = reduceConditions(given['Condition'], given['Effect'] === 'Deny');
  return {
    statement: { ...statement, Condition: reduced.conditions },
    obstacle: obstacle ?? reduced.obstacle,
  };
}

/** What a statement would mean to the user of a provider at MinIO, and cannot mean here. */
export function unenforceableIn(statement: Members): string | undefined {
  const login = statement['Effect'] === 'Deny' ? '|sts:AssumeRoleWithWebIdentity' : '';
  return new RegExp(`["{](${UNRECORDED}${login})["}]`).exec(JSON.stringify(statement))?.[1];
}

/** Whether a user can get more from the statement by having no email address. */
export function limitsByEmail(statement: Members): boolean {
  const text = JSON.stringify(statement);
  const holdsWithout = /"[\w:]*(Not|Null|IfExists|ForAllValues)[\w:]*":/i.test(text);
  return /jwt:email/i.test(text) && (statement['Effect'] !== 'Allow' || holdsWithout);
}

/** No release before level 4 can read such a policy, whoever holds it. */
export function namesClaims(policy: string | undefined): boolean {
  return !!policy && new RegExp(RECORDED, 'i').test(JSON.stringify(parsePolicyJson(policy)));
}
