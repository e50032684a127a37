/**
 * Mistakes that leave a policy valid and make it do less than it says. They are refused when it is
 * given to the store, and never when a stored one is read.
 */
import { ACTIONS } from './actions.js';
import type { Pattern } from './patterns.js';
import { type Policy, parsePolicy, type Statement } from './policy.js';
import { malformedPolicy } from './policy-errors.js';

/** Like `parsePolicy`, for one that is about to be stored or used by a session. */
export function parseNewPolicy(text: string, bucket?: string): Policy {
  const policy = parsePolicy(text, bucket);
  for (const statement of policy) {
    for (const resource of statement.resources) checkResource(statement, resource);
    if (bucket === undefined && statement.isDeny && !statement.isNotResource)
      checkDenies(statement);
  }
  return policy;
}

function checkResource({ name }: Statement, resource: Pattern): void {
  const where = `a resource of the statement ${name}`;
  const last = resource.at(-1);
  if (typeof last === 'string' && /[\s\p{Cf}]/u.test(last)) {
    throw malformedPolicy(`${where} ends with white space. Remove it, or write ? in its place`);
  }
  const other = resource.find((one) => typeof one !== 'string' || !/[a-z0-9._-]/.test(one));
  if (typeof other !== 'string' || (other === '/' && resource[0] !== '/')) return;
  const what = `${where} has ${JSON.stringify(other)} in the name of its bucket`;
  throw malformedPolicy(
    `${what}, so it fits nothing. Write the name in lower case and without spaces`,
  );
}

/** An Allow that fits nothing is harmless, and policies from other stores have many. */
function checkDenies({ name, actions, resources }: Statement): void {
  const fits = (kind: string, resource: Pattern): boolean => {
    if (kind === 'object') return resource.some((one) => one === '/' || typeof one !== 'string');
    return !resource.includes('/');
  };
  const kinds = [...actions].map((action) => ACTIONS[action].of);
  if (kinds.length === 0 || resources.length === 0) return;
  if (kinds.some((kind) => resources.some((resource) => fits(kind, resource)))) return;
  throw malformedPolicy(
    `the statement ${name} denies nothing, since no action of it applies to its resources. ` +
      'A bucket is arn:aws:s3:::BUCKET, and its objects are arn:aws:s3:::BUCKET/*',
  );
}
