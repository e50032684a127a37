/** Each of these takes out one rule by which the keys of a group stay apart (O-38). */
import type { Row } from '../fixes.js';

const COMMAND = 'om/methods/key-groups.ts';
const GATEWAY = 's3/commit-groups.ts';

export const KEY_GROUP_ROWS: readonly Row[] = [
  ['groups: a refused key keeps its changes', COMMAND, 'tx.rollBack()', 'undefined'],
  [
    'groups: a refusal undoes the keys before it',
    COMMAND,
    'tx.savepoint()',
    '(results.length === 0 && tx.savepoint())',
  ],
  [
    'groups: a refusal frees the blocks of the later keys',
    COMMAND,
    'single.onRefusal?.(tx, key, context)',
    `(async () => {
      for (const one of keys) if (!('error' in one)) await single.onRefusal?.(tx, one, context);
    })()`,
  ],
  ['groups: all keys get the result of the first', GATEWAY, 'results[n]', 'results[0]'],
  [
    'groups: a group that is slow is sent again under another id',
    GATEWAY,
    "this.#om.call('commitKeys', argsOf(group), { argsOfRetry })",
    `this.#om.call('commitKeys', argsOf(group), { argsOfRetry, timeoutMs: 300 })
      .catch(() => this.#om.call('commitKeys', argsOf(group), { argsOfRetry }))`,
  ],
];
