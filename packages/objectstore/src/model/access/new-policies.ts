import { flawsOf } from './flaws.js';
import { type Policy, parsePolicy } from './policy.js';
import { malformedPolicy } from './policy-errors.js';

/** Like `parsePolicy`, for one that is about to be stored or used by a session. */
export function parseNewPolicy(text: string, bucket?: string): Policy {
  const policy = parsePolicy(text, bucket);
  const error = flawsOf(policy, bucket).find(({ severity }) => severity === 'error');
  if (error === undefined) return policy;
  throw malformedPolicy(error.text);
}
