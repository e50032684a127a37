/** Reads policies in Amazon's language. What the store could not enforce is refused. */
import { ACTION_NAMES, ACTIONS, type Action, UNUSED_ACTIONS } from './actions.js';
import { type Condition, parseConditions } from './conditions.js';
import { USE_ADMIN } from './named-policies.js';
import { actionOfOperation } from './operations.js';
import { isFixed, matches, mayBeginWith, type Pattern, parsePattern, widened } from './patterns.js';
import { malformedPolicy, objectIn, shown, textsIn } from './policy-errors.js';
import { parsePolicyJson } from './policy-json.js';
import { userOfArn } from './spellings.js';

export const MAX_POLICY_BYTES = 20 * 1024;
const MAX_CACHED_POLICIES = 256;
export const ARN = 'arn:aws:s3:::';

export interface Statement {
  /** Its `Sid`, or its number. */
  readonly name: string;
  readonly isDeny: boolean;
  /** Absent in the policy of an access key. `*` among the users stands for anyone. */
  readonly principal?: { readonly users: readonly string[]; readonly isNot: boolean };
  readonly actions: ReadonlySet<Action>;
  /** Those that its `Action` names without a wildcard. */
  readonly namedActions: readonly Action[];
  /** What its `Action` names of `UNUSED_ACTIONS`. */
  readonly unusedActions: readonly string[];
  /** What it names of the parts of Amazon's S3 that this store lacks altogether. */
  readonly foreignActions: readonly string[];
  /** They match `BUCKET` or `BUCKET/KEY`. */
  readonly resources: readonly Pattern[];
  /** In a policy that is read as at MinIO: what the actions on a bucket match in their place. */
  readonly bucketResources?: readonly Pattern[];
  readonly isNotResource: boolean;
  readonly conditions: readonly Condition[];
}

export type Policy = readonly Statement[];

const KNOWN_ACTIONS = new Map(
  [...ACTION_NAMES, ...UNUSED_ACTIONS].map((name) => [`s3:${name.toLowerCase()}`, name]),
);

/** Amazon's managed policies for users name these beside the actions that do apply. */
const FOREIGN_ACTION = /^(s3:Describe|s3-object-lambda:|s3-outposts:|s3express:|s3tables:)/i;

const cache = new Map<string, Policy>();

/** The policy of a bucket, or without one that of an access key. Throws `InvalidArgument`. */
export function parsePolicy(text: string, bucket?: string): Policy {
  const key = `${bucket ?? ''} ${text}`;
  let policy = cache.get(key);
  if (policy === undefined) {
    policy = parseDocument(text, bucket);
    if (cache.size >= MAX_CACHED_POLICIES) cache.clear();
    cache.set(key, policy);
  }
  return policy;
}

/** Whether it allows something to callers whom it does not name. */
export function isPublicPolicy(policy: Policy): boolean {
  return policy.some(
    ({ isDeny, principal, conditions }) =>
      !isDeny && principal?.users.includes('*') && !conditions.some((one) => one.limitsCallers),
  );
}

function only(object: object, where: string, names: readonly string[]): void {
  const other = Object.keys(object).find((name) => !names.includes(name));
  if (other === undefined) return;
  throw malformedPolicy(`${where} cannot have ${shown(other)}; it takes ${names.join(', ')}`);
}

/** The patterns that the resource of an action is compared with. */
export function resourcesFor(statement: Statement, action: Action): readonly Pattern[] {
  return (ACTIONS[action].of === 'bucket' && statement.bucketResources) || statement.resources;
}

type Members = Readonly<Record<string, unknown>>;
type Respell = (object: Members, names: readonly string[]) => Members;

function readDocument(text: string, respell?: Respell) {
  if (Buffer.byteLength(text) > MAX_POLICY_BYTES) {
    throw malformedPolicy(`it may have at most ${MAX_POLICY_BYTES} bytes`);
  }
  // MinIO writes `ID`.
  const names = ['Version', 'Id', 'ID', 'Statement'];
  const given = objectIn(parsePolicyJson(text), 'the document');
  const document = respell?.(given, names) ?? given;
  only(document, 'the document', names);
  const { Version: version = '2008-10-17', Statement: statements = [] } = document;
  if (version !== '2012-10-17' && version !== '2008-10-17') {
    throw malformedPolicy(`its Version must be "2012-10-17", and is ${shown(version)}`);
  }
  return { statements: [statements].flat(), hasVariables: version === '2012-10-17' };
}

function parseDocument(text: string, bucket: string | undefined): Policy {
  const { statements, hasVariables } = readDocument(text);
  if (statements.length === 0) throw malformedPolicy('it has no Statement');
  return statements.map((one, index) =>
    parseStatement(objectIn(one, 'a Statement'), index, bucket, hasVariables),
  );
}

/** The unread statements of a document, for `minio-policy.ts`. */
export function statementsIn(text: string, respell: Respell): unknown[] {
  return readDocument(text, respell).statements;
}

export function parseKeyStatement(statement: Members, index: number): Statement {
  return parseStatement(statement, index, undefined, true);
}

function parseStatement(
  statement: Members,
  index: number,
  bucket: string | undefined,
  hasVariables: boolean,
): Statement {
  const { Sid: sid, Effect: effect, Condition: condition = {} } = statement;
  const name = sid ? shown(sid) : `${index + 1}`;
  const where = `the statement ${name}`;
  const pairs = ['Action', 'Resource', ...(bucket === undefined ? [] : ['Principal'])];
  only(statement, where, [
    'Sid',
    'Effect',
    ...pairs.flatMap((one) => [one, `Not${one}`]),
    'Condition',
  ]);
  if (effect !== 'Allow' && effect !== 'Deny') {
    throw malformedPolicy(`the Effect of ${where} must be Allow or Deny, and is ${shown(effect)}`);
  }
  const either = (element: string): readonly [value: unknown, isNot: boolean] => {
    const plain = statement[element];
    const negated = statement[`Not${element}`];
    if ((plain === undefined) !== (negated === undefined)) {
      return [plain ?? negated, plain === undefined];
    }
    throw malformedPolicy(`${where} needs either ${element} or Not${element}`);
  };
  const [actionNames, isNotAction] = either('Action');
  // MinIO's statements for administrators have no resource, and their actions say more.
  const actions = actionsOf(textsIn(actionNames, 'Action'), isNotAction, bucket);
  const [resourceNames, isNotResource] = either('Resource');
  const parsed: Statement = {
    name,
    isDeny: effect === 'Deny',
    isNotResource,
    ...(bucket !== undefined && { principal: principalOf(...either('Principal')) }),
    ...actions,
    resources: textsIn(resourceNames, 'Resource').flatMap((one) =>
      resourcesOf(one, bucket, hasVariables),
    ),
    conditions: parseConditions(condition, hasVariables),
  };
  if (parsed.principal?.isNot && !parsed.isDeny) {
    throw malformedPolicy(`${where} has NotPrincipal, which works only with Deny`);
  }
  if (bucket !== undefined && !isNotResource) checkApplies(parsed, bucket);
  return parsed;
}

function actionsOf(
  texts: readonly string[],
  isNot: boolean,
  bucket: string | undefined,
): Pick<Statement, 'actions' | 'namedActions' | 'unusedActions' | 'foreignActions'> {
  const foreignActions =
    bucket === undefined ? texts.filter((one) => FOREIGN_ACTION.test(one)) : [];
  const all = new Set<string>();
  const exact = new Set<string>();
  for (const text of new Set(texts.map((one) => one.replace(/\*+/g, '*')))) {
    // Table catalogs put actions of `kms` into the policies of their sessions. They allow nothing.
    if (bucket === undefined && (/^(kms|sts):/i.test(text) || FOREIGN_ACTION.test(text))) continue;
    const names = namesOf(text);
    if (names.length === 0) {
      throw malformedPolicy(
        `this store does not know the action ${shown(text)}. ${adviceOnAction(text)}`,
      );
    }
    for (const name of names) all.add(name);
    if (!/[*?]/.test(text) && !isNot) for (const name of names) exact.add(name);
  }
  return {
    actions: new Set(ACTION_NAMES.filter((action) => all.has(action) !== isNot)),
    namedActions: ACTION_NAMES.filter((action) => exact.has(action)),
    unusedActions: UNUSED_ACTIONS.filter((action) => exact.has(action)),
    foreignActions,
  };
}

function adviceOnAction(text: string): string {
  if (/^admin:/i.test(text)) return USE_ADMIN;
  const action = actionOfOperation(text);
  if (action !== undefined) return `Write s3:${action}, which that operation needs`;
  return 'Remove it, or use an action that the page Access of the manual lists';
}

function namesOf(text: string): string[] {
  const pattern = parsePattern(text.toLowerCase(), { hasWildcards: true, hasVariables: false });
  if (isFixed(pattern)) return [KNOWN_ACTIONS.get(text.toLowerCase()) ?? []].flat();
  return [...KNOWN_ACTIONS].flatMap(([lower, name]) => (matches(pattern, lower) ? [name] : []));
}

function resourcesOf(text: string, bucket: string | undefined, hasVariables: boolean): Pattern[] {
  if (bucket === undefined && /^arn:aws:(kms|iam):/.test(text)) return [];
  if (text !== '*' && (!text.startsWith(ARN) || text === ARN)) {
    throw malformedPolicy(`a resource is ${ARN}BUCKET or ${ARN}BUCKET/KEY, not ${shown(text)}`);
  }
  const pattern = parsePattern(text.replace(ARN, ''), { hasWildcards: true, hasVariables });
  if (bucket === undefined || kindsOf(pattern, bucket).length > 0) return [pattern];
  throw malformedPolicy(`the resource ${shown(text)} is not in the bucket ${bucket}`);
}

function kindsOf(pattern: Pattern, bucket: string): string[] {
  return [
    ...(matches(widened(pattern), bucket) ? ['bucket'] : []),
    ...(mayBeginWith(pattern, `${bucket}/`) ? ['object'] : []),
  ];
}

/**
 * To forget the `/*` of the objects is the commonest mistake, and a Deny would then deny nothing.
 */
function checkApplies({ name, actions, resources }: Statement, bucket: string): void {
  const kinds = resources.flatMap((pattern) => kindsOf(pattern, bucket));
  // Release 0.2.0 stored statements with only such actions, whatever their resources were.
  const counted = [...actions].filter((one) => !('isOnlyImplied' in ACTIONS[one]));
  if (counted.length === 0 || counted.some((one) => kinds.includes(ACTIONS[one].of))) return;
  throw malformedPolicy(
    `no action of the statement ${name} applies to its resources. The bucket is ${ARN}${bucket}, ` +
      `and its objects are ${ARN}${bucket}/*`,
  );
}

function principalOf(value: unknown, isNot: boolean): NonNullable<Statement['principal']> {
  if (value === '*') return { users: ['*'], isNot };
  const kinds = objectIn(value, 'a Principal other than "*"');
  only(kinds, 'a Principal', ['AWS', 'CanonicalUser']);
  const names = Object.entries(kinds).flatMap(([kind, given]) => textsIn(given, kind));
  if (names.length === 0) throw malformedPolicy('a Principal names nobody');
  return { users: names.map(userOf), isNot };
}

function userOf(text: string): string {
  const user = userOfArn(text) ?? text;
  if (text === '*' || /^(?!arn:)[^*?]+$/.test(user)) return user;
  const forms = 'Write "*", the name of a user, or arn:aws:iam:::user/NAME';
  throw malformedPolicy(`${shown(text)} is no principal of this store. ${forms}`);
}
