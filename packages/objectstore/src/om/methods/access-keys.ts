import * as v from 'valibot';
import { textKey } from '../../db/keys.js';
import type { Reader, Transaction } from '../../db/types.js';
import type { AccessKey } from '../../model/access/access-key.js';
import { attachmentsOf, conflict, limitsKey } from '../../model/access/identities.js';
import { parseNewPolicy } from '../../model/access/new-policies.js';
import { namesClaims } from '../../model/access/provider-keys.js';
import { isProviderUser, SIGN_IN_LEVEL } from '../../model/access/providers.js';
import { ID_CHARACTERS, isAccessKeyId } from '../../model/credentials.js';
import { StoreError } from '../../model/errors.js';
import { noteRevision, requireCaller } from '../state/buckets.js';
import { addCount, admit, countersOf } from '../state/counters.js';
import {
  allKeys,
  checkNotReserved,
  removeKey,
  removeServiceAccounts,
  requireKey,
  requireUserKey,
} from '../state/identities.js';
import { concealSecret, type Keyring, storeKeysOf } from '../state/keyring.js';
import { MAX_GRANTS } from '../state/limits.js';
import { ACCESS_KEYS, type AccessKeyRow, FORMER_ACCOUNTS } from '../state/tables.js';
import {
  fields,
  type PreparedCommand,
  pageOf,
  type SomeCommands,
  type SomeQueries,
} from './method-types.js';
import {
  caller,
  flag,
  listOf,
  name,
  optionalName,
  owner,
  pageLimit,
  policy,
  text,
} from './schemas.js';

export const accessKeyId = v.pipe(
  v.string(),
  v.check(isAccessKeyId, `expected 1 to 128 ${ID_CHARACTERS}`),
);
export const secretKey = v.pipe(text(256), v.minLength(1));

export function keyExists(id: string): StoreError {
  const message = `the access key ${id} exists: revoke it, or choose another id`;
  return new StoreError('AccessKeyExists', message);
}

const accessKey = v.object({
  id: accessKeyId,
  secret: secretKey,
  user: v.pipe(owner, v.minLength(1)),
  isAdmin: flag,
  isReadOnly: flag,
  buckets: v.optional(listOf(text(63), 1000)),
  policy,
  parentId: optionalName,
});

/** The user whose service account a key becomes. One that exists keeps its kind (spec: O-120c). */
function parentFor(
  reader: Reader,
  key: Omit<AccessKey, 'createdMs'>,
  known: AccessKeyRow | undefined,
): AccessKeyRow | undefined {
  const { id, user } = key;
  if (known?.user === user && known.parentId !== user) return undefined;
  checkNotReserved(id);
  const isBound =
    known?.parentId === user || limitsKey(reader.get(ACCESS_KEYS, textKey(user)), key);
  if (!isBound && key.parentId === undefined) {
    checkNotReserved(user);
    return undefined;
  }
  const parent = requireUserKey(reader, key.parentId ?? user);
  if (!key.isAdmin && parent.user === user && parent.id !== id) return parent;
  const next = 'attach the policy consoleAdmin to that user, or name another';
  throw conflict('AccountNotAllowed', `a key of ${user} has at most that user's rights: ${next}`);
}

/** A file that still declares such a key would bring it back without the limits of its user. */
async function forgetFormerAccount(
  tx: Transaction,
  { id, user }: Pick<AccessKey, 'id' | 'user'>,
  returnsUnbound: boolean,
): Promise<void> {
  const former = await tx.load(FORMER_ACCOUNTS, id);
  if (former === user && returnsUnbound) {
    throw conflict('NotAUser', `the key ${id} has ended with the user ${user}: use another id`);
  }
  if (former !== undefined) tx.delete(FORMER_ACCOUNTS, id);
}

export function createAccessKeyCommand(
  keyring: Keyring,
): PreparedCommand<'createAccessKey', undefined> {
  return {
    since({ key, replaces }) {
      if (key.parentId !== undefined || namesClaims(key.policy)) return SIGN_IN_LEVEL;
      return key.policy !== undefined || replaces ? 2 : 1;
    },
    parse: fields({ key: accessKey, ifNone: flag, replaces: flag, ...caller }),
    prepare({ key }) {
      if (key.policy !== undefined) parseNewPolicy(key.policy);
      return undefined;
    },
    conceal: (args, rows) => ({ ...args, key: concealSecret(keyring)(args.key, rows) }),
    async apply(tx, { key, ifNone, replaces, ...by }, { timeMs, level }) {
      if (level >= 2) requireCaller(tx, by);
      if (ifNone && countersOf(tx).accessKeysEver > 0) return { isCreated: false };
      const known = tx.get(ACCESS_KEYS, key.id);
      if (known !== undefined && (!replaces || known.signIn)) throw keyExists(key.id);
      const parent = level >= SIGN_IN_LEVEL ? parentFor(tx, key, known) : undefined;
      // A service account would lose the limits of its parent, or those from `mc admin`.
      const hasOtherLimits =
        known?.parentId !== parent?.id || known?.limitPolicy || known?.expiresMs;
      if (known?.parentId !== undefined && hasOtherLimits) throw keyExists(key.id);
      await forgetFormerAccount(tx, key, !!replaces && !parent);
      if (parent) tx.put(ACCESS_KEYS, parent.id, { ...parent, isParent: true });
      if (known === undefined) admit(tx, 'accessKeys');
      const serial = addCount(tx, 'accessKeysEver', 1);
      const createdMs = known?.createdMs ?? timeMs;
      const isSameUser = known?.user === key.user;
      const kept = isSameUser && {
        ...attachmentsOf(known),
        ...(known.isParent && { isParent: true as const }),
      };
      const { parentId: _, ...own } = key;
      const bound = parent && { parentId: parent.id };
      tx.put(ACCESS_KEYS, key.id, {
        ...own,
        ...kept,
        ...bound,
        createdMs,
        ...(level >= 2 && { serial }),
      });
      if (!known?.isParent) return { isCreated: true };
      // The rights of its service accounts change with its own.
      noteRevision(tx);
      if (!isSameUser) await removeServiceAccounts(tx, key.id);
      return { isCreated: true };
    },
  };
}

export const accessKeyCommands: SomeCommands<'revokeAccessKey'> = {
  revokeAccessKey: {
    parse: fields({ id: name, ...caller }),
    apply(tx, { id, ...by }, { level }) {
      if (level >= 2) requireCaller(tx, by);
      const key = requireKey(tx, id);
      removeKey(tx, key);
      if (!key.isParent) return {};
      return removeServiceAccounts(tx, id).then((accounts) => {
        const isNoted = level >= SIGN_IN_LEVEL && key.user === id && !key.isAdmin && !key.signIn;
        for (const account of isNoted ? accounts : []) tx.put(FORMER_ACCOUNTS, account.id, id);
        return {};
      });
    },
  },
};

export const accessKeyQueries: SomeQueries<'listAccessKeys' | 'findUnknownUsers' | 'getKeyring'> = {
  getKeyring: {
    parse: fields({}),
    run(reader) {
      const keys = storeKeysOf(reader);
      const latest = keys.at(-1);
      return latest ? { masterKeyId: latest.masterKeyId, generation: keys.length } : {};
    },
  },
  findUnknownUsers: {
    parse: fields({ users: listOf(name, MAX_GRANTS) }),
    async run(reader, { users }) {
      const known = new Set((await allKeys(reader)).map(({ user }) => user));
      // The user of a provider has no row between two sign-ins.
      return { users: users.filter((user) => !known.has(user) && !isProviderUser(user)) };
    },
  },
  listAccessKeys: {
    parse: fields({ after: optionalName, limit: pageLimit }),
    run(reader, { after = '', limit }) {
      const cursor = reader.scan(ACCESS_KEYS, { from: `${textKey(after)}\0` });
      return pageOf(
        cursor,
        limit,
        ({ secret: _, sealedSecret: _s, serial: _n, isParent: _p, claims: _c, ...key }) => key,
      );
    },
  },
};
