/** Asserts the rules of `spec/objectstore.md` where the state changes. */
import { channel } from 'node:diagnostics_channel';
import { StoreError } from './errors.js';

/** Receives each violation, so that a test notices one even if the caller retries and succeeds. */
export const VIOLATIONS = channel('kontiki-objectstore:violation');

/**
 * Call it before the change, which then does not happen. The error is a `StoreError`, so the OM
 * refuses the command on every member alike, instead of stopping at an entry that it cannot apply.
 */
export function assertRule(
  condition: boolean,
  rule: `${'O' | 'S3'}-${number}${string}`,
  violation: string,
): asserts condition {
  if (condition) return;
  const next = 'The step was not taken. This is a bug: report it with the logs of the nodes';
  const error = new StoreError('Internal', `${violation}, against the rule ${rule}. ${next}`);
  VIOLATIONS.publish(error);
  throw error;
}
