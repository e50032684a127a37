/** The access keys that `mc admin` makes and changes: users, and service accounts. */
import * as v from 'valibot';
import { textKey } from '../../db/keys.js';
import { conflict } from '../../model/access/identities.js';
import { checkNewMinioPolicy, levelOfMinioPolicy } from '../../model/access/minio-policy.js';
import { SIGN_IN_LEVEL } from '../../model/access/providers.js';
import { StoreError } from '../../model/errors.js';
import type { KeyChanges } from '../../rpc/api/om-api.js';
import { noteRevision, requireCaller } from '../state/buckets.js';
import { addCount, admit } from '../state/counters.js';
import {
  checkNotReserved,
  requireKey,
  requireLocalUser,
  requireUserKey,
} from '../state/identities.js';
import { concealSecret, type Keyring } from '../state/keyring.js';
import { ACCESS_KEYS, type AccessKeyRow } from '../state/tables.js';
import { accessKeyId, keyExists, secretKey } from './access-keys.js';
import { fields, type SomeCommands } from './method-types.js';
import { caller, flag, instant, name, optionalName, policy, text } from './schemas.js';

/** Under a master key, the log has this in place of the secret. */
type Logged = KeyChanges & { readonly sealedSecret?: string };

const changes = {
  isDisabled: flag,
  expiresMs: v.optional(instant),
  limitPolicy: policy,
  name: v.optional(text(256)),
  description: v.optional(text(1024)),
  keepsFlaws: flag,
  ...caller,
};

function checkPolicy({ limitPolicy, keepsFlaws }: KeyChanges): undefined {
  if (limitPolicy) checkNewMinioPolicy(limitPolicy, keepsFlaws);
}

/** A field that becomes false, 0 or empty leaves the row. */
function changed(row: AccessKeyRow, given: Logged): AccessKeyRow {
  const { isDisabled, expiresMs, limitPolicy, name, description, sealedSecret, ...rest } = row;
  const optional = {
    isDisabled: given.isDisabled ?? isDisabled,
    expiresMs: given.expiresMs ?? expiresMs,
    limitPolicy: given.limitPolicy ?? limitPolicy,
    name: given.name ?? name,
    description: given.description ?? description,
    sealedSecret: given.secret === undefined ? sealedSecret : given.sealedSecret,
  };
  const result: AccessKeyRow = {
    ...rest,
    secret: given.secret ?? row.secret,
    ...Object.fromEntries(Object.entries(optional).filter(([, value]) => value)),
  };
  if (result.parentId !== undefined || !(result.limitPolicy ?? result.expiresMs)) return result;
  const message = `${row.id} is a user, and only a service account has its own policy or an expiry`;
  throw new StoreError('InvalidArgument', `${message}: create one`);
}

export function managedKeyCommands(
  keyring: Keyring,
): SomeCommands<'createManagedKey' | 'changeManagedKey'> {
  const conceal = concealSecret(keyring);
  return {
    createManagedKey: {
      since: ({ limitPolicy }) => levelOfMinioPolicy(limitPolicy),
      parse: fields({ id: accessKeyId, secret: secretKey, parentId: optionalName, ...changes }),
      prepare: checkPolicy,
      conceal,
      apply(tx, args, { timeMs, level }) {
        const { id, parentId } = args;
        requireCaller(tx, args);
        if (tx.get(ACCESS_KEYS, id) !== undefined) throw keyExists(id);
        if (level >= SIGN_IN_LEVEL) checkNotReserved(id);
        const parent = parentId === undefined ? undefined : requireKey(tx, parentId);
        if (parent?.parentId !== undefined) {
          const message = `${parent.id} is a service account: name its parent ${parent.parentId}`;
          throw conflict('NotAUser', message);
        }
        admit(tx, 'accessKeys');
        const serial = addCount(tx, 'accessKeysEver', 1);
        const origin = parent
          ? { user: parent.user, parentId: parent.id }
          : { user: id, needsPolicy: true };
        const row = { id, secret: '', ...origin, createdMs: timeMs, serial };
        tx.put(ACCESS_KEYS, id, changed(row, args));
        if (parent) tx.put(ACCESS_KEYS, parent.id, { ...parent, isParent: true });
        return {};
      },
    },
    changeManagedKey: {
      since: ({ limitPolicy }) => levelOfMinioPolicy(limitPolicy),
      parse: fields({ id: name, secret: v.optional(secretKey), ...changes }),
      prepare: checkPolicy,
      conceal,
      apply(tx, args) {
        const { id, secret } = args;
        requireCaller(tx, args);
        const isAccount = tx.get(ACCESS_KEYS, textKey(id))?.parentId !== undefined;
        const requireUser = secret === undefined ? requireUserKey : requireLocalUser;
        const row = changed(isAccount ? requireKey(tx, id) : requireUser(tx, id), args);
        // Sessions and uploads end with their secret, and when a provider's user is disabled.
        const ends = secret !== undefined || (row.signIn && row.isDisabled);
        const serial = ends && { serial: addCount(tx, 'accessKeysEver', 1) };
        tx.put(ACCESS_KEYS, id, { ...row, ...serial });
        noteRevision(tx);
        return {};
      },
    },
  };
}
