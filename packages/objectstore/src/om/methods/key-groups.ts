/** Commits several keys in one log entry, each as if it had an entry of its own (spec: O-38). */

import * as v from 'valibot';
import type { Command } from '../../db/definition.js';
import { isRefusal } from '../../db/executor.js';
import type { Reader } from '../../db/types.js';
import { type ErrorRecord, StoreError, toErrorRecord } from '../../model/errors.js';
import {
  type CommitResult,
  GROUP_LEVEL,
  type KeyCommit,
  MAX_GROUP_KEYS,
} from '../../rpc/api/om-api.js';
import { count } from '../../rpc/control/parse.js';
import { fields, type PreparedCommand } from './method-types.js';
import { listOf } from './schemas.js';

/**
 * A key as it is logged. The refusal of a key before the log is logged in its place, so that one
 * stored result answers every attempt of the group, whichever leader has logged it (spec: O-38a).
 */
type Member = KeyCommit | { readonly error: ErrorRecord };
type Group = { readonly keys: readonly Member[] };

const parseList = fields<{ keys: unknown[]; abandoned?: number[] }>({
  keys: listOf(v.unknown(), MAX_GROUP_KEYS),
  abandoned: v.optional(listOf(count, MAX_GROUP_KEYS)),
});

function orRefusal(check: () => KeyCommit): Member {
  try {
    return check();
  } catch (error) {
    if (!isRefusal(error)) throw error;
    return { error: toErrorRecord(error) };
  }
}

export function parseGroup(args: unknown, parseKey: (key: unknown) => KeyCommit): Group {
  const { keys, abandoned } = parseList(args);
  const parse = (key: unknown, position: number): KeyCommit => {
    if (!abandoned?.includes(position)) return parseKey(key);
    throw new StoreError('Unavailable', 'the client has left before its key was committed');
  };
  return { keys: keys.map((key, position) => orRefusal(() => parse(key, position))) };
}

/** `admit` runs on the leader. It returns what is logged for a key, or throws its refusal. */
export function groupOf(
  single: PreparedCommand<'commitKey', undefined>,
  admit: (args: KeyCommit, rows: Pick<Reader, 'get'>) => KeyCommit,
): PreparedCommand<'commitKeys', undefined> {
  const group: Command<Group, { results: CommitResult[] }> = {
    since: GROUP_LEVEL,
    parse: (args) => parseGroup(args, single.parse),
    conceal(given, rows) {
      const keys = given.keys.map((key) =>
        'error' in key ? key : orRefusal(() => admit(key, rows)),
      );
      return keys.every((key, n) => key === given.keys[n]) ? given : { keys };
    },
    prefetch: (reader, { keys }) =>
      Promise.allSettled(keys.map((key) => 'error' in key || single.prefetch?.(reader, key))),
    async apply(tx, { keys }, context) {
      const results: CommitResult[] = [];
      for (const key of keys) {
        if ('error' in key) {
          results.push(key);
          continue;
        }
        tx.savepoint();
        try {
          results.push(await single.apply(tx, key, context));
        } catch (error) {
          if (!isRefusal(error)) throw error;
          tx.rollBack();
          await single.onRefusal?.(tx, key, context);
          results.push({ error: toErrorRecord(error) });
        }
      }
      return { results };
    },
    // A store that is read-only refuses the whole group.
    async onRefusal(tx, { keys }, context) {
      for (const one of keys) if (!('error' in one)) await single.onRefusal?.(tx, one, context);
    },
  };
  return group as PreparedCommand<'commitKeys', undefined>;
}
