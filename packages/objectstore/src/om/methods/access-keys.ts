import * as v from 'valibot';
import { textKey } from '../../db/keys.js';
import { attachmentsOf } from '../../model/access/identities.js';
import { parseNewPolicy } from '../../model/access/new-policies.js';
import { ID_CHARACTERS, isAccessKeyId } from '../../model/credentials.js';
import { StoreError } from '../../model/errors.js';
import { noteRevision, requireCaller } from '../state/buckets.js';
import { addCount, admit, countersOf } from '../state/counters.js';
import { removeServiceAccounts, requireKey } from '../state/identities.js';
import { type Keyring, storeKeysOf } from '../state/keyring.js';
import { MAX_COUNTS, MAX_GRANTS } from '../state/limits.js';
import { ACCESS_KEYS } from '../state/tables.js';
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
});

export function createAccessKeyCommand(
  keyring: Keyring,
): PreparedCommand<'createAccessKey', undefined> {
  return {
    since: ({ key, replaces }) => (key.policy !== undefined || replaces ? 2 : 1),
    parse: fields({ key: accessKey, ifNone: flag, replaces: flag, ...caller }),
    prepare({ key }) {
      if (key.policy !== undefined) parseNewPolicy(key.policy);
      return undefined;
    },
    conceal(args, rows) {
      if (!keyring.canSeal(rows)) return args;
      const sealedSecret = keyring.seal(rows, 'secret', args.key.secret);
      return { ...args, key: { ...args.key, secret: '', sealedSecret } };
    },
    apply(tx, { key, ifNone, replaces, ...by }, { timeMs, level }) {
      if (level >= 2) requireCaller(tx, by);
      if (ifNone && countersOf(tx).accessKeysEver > 0) return { isCreated: false };
      const known = tx.get(ACCESS_KEYS, key.id);
      // A service account that became a key of its own would lose the limits of its parent.
      if (known !== undefined && (!replaces || known.parentId !== undefined))
        throw keyExists(key.id);
      if (known === undefined) admit(tx, 'accessKeys');
      const serial = addCount(tx, 'accessKeysEver', 1);
      const createdMs = known?.createdMs ?? timeMs;
      const isSameUser = known?.user === key.user;
      const kept = isSameUser && {
        ...attachmentsOf(known),
        ...(known.isParent && { isParent: true as const }),
      };
      tx.put(ACCESS_KEYS, key.id, { ...key, ...kept, createdMs, ...(level >= 2 && { serial }) });
      if (!known?.isParent) return { isCreated: true };
      // The rights of its service accounts change with its own.
      noteRevision(tx);
      if (isSameUser) return { isCreated: true };
      return removeServiceAccounts(tx, key.id).then(() => ({ isCreated: true }));
    },
  };
}

export const accessKeyCommands: SomeCommands<'revokeAccessKey'> = {
  revokeAccessKey: {
    parse: fields({ id: name, ...caller }),
    apply(tx, { id, ...by }, { level }) {
      if (level >= 2) requireCaller(tx, by);
      const { isParent } = requireKey(tx, id);
      tx.delete(ACCESS_KEYS, id);
      addCount(tx, 'accessKeys', -1);
      return isParent ? removeServiceAccounts(tx, id).then(() => ({})) : {};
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
      const rows = await reader.scan(ACCESS_KEYS).take(MAX_COUNTS.accessKeys);
      const known = new Set(rows.map(([, { user }]) => user));
      return { users: users.filter((user) => !known.has(user)) };
    },
  },
  listAccessKeys: {
    parse: fields({ after: optionalName, limit: pageLimit }),
    run(reader, { after = '', limit }) {
      const cursor = reader.scan(ACCESS_KEYS, { from: `${textKey(after)}\0` });
      return pageOf(
        cursor,
        limit,
        ({ secret: _, sealedSecret: _s, serial: _n, isParent: _p, ...key }) => key,
      );
    },
  },
};
