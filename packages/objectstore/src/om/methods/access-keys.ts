import * as v from 'valibot';
import { textKey } from '../../db/keys.js';
import { StoreError } from '../../model/errors.js';
import { noSuchAccessKey, requireCaller } from '../state/buckets.js';
import { addCount, admit, countersOf } from '../state/counters.js';
import { ACCESS_KEYS } from '../state/tables.js';
import { fields, pageOf, type SomeCommands, type SomeQueries } from './method-types.js';
import { caller, flag, listOf, name, optionalName, owner, pageLimit, text } from './schemas.js';

const accessKey = v.object({
  // Signatures carry the id between "=" and "/", in a list with commas.
  id: v.pipe(
    v.string(),
    v.check(
      (id) => /^[\w.@+=-]{1,128}$/.test(id),
      'expected 1 to 128 letters, digits or characters of "_.@+=-"',
    ),
  ),
  secret: v.pipe(text(256), v.minLength(1)),
  user: v.pipe(owner, v.minLength(1)),
  isAdmin: flag,
  isReadOnly: flag,
  buckets: v.optional(listOf(text(63), 1000)),
});

export const accessKeyCommands: SomeCommands<'createAccessKey' | 'revokeAccessKey'> = {
  createAccessKey: {
    parse: fields({ key: accessKey, ifNone: flag, ...caller }),
    apply(tx, { key, ifNone, ...by }, { timeMs, level }) {
      if (level >= 2) requireCaller(tx, by);
      if (ifNone && countersOf(tx).accessKeysEver > 0) return { isCreated: false };
      if (tx.get(ACCESS_KEYS, key.id) !== undefined) {
        const message = `the access key ${key.id} exists: revoke it, or choose another id`;
        throw new StoreError('AccessKeyExists', message);
      }
      admit(tx, 'accessKeys');
      const serial = addCount(tx, 'accessKeysEver', 1);
      tx.put(ACCESS_KEYS, key.id, { ...key, createdMs: timeMs, ...(level >= 2 && { serial }) });
      return { isCreated: true };
    },
  },
  revokeAccessKey: {
    parse: fields({ id: name, ...caller }),
    apply(tx, { id, ...by }, { level }) {
      if (level >= 2) requireCaller(tx, by);
      if (tx.get(ACCESS_KEYS, textKey(id)) === undefined) throw noSuchAccessKey(id);
      tx.delete(ACCESS_KEYS, id);
      addCount(tx, 'accessKeys', -1);
      return {};
    },
  },
};

export const accessKeyQueries: SomeQueries<'listAccessKeys'> = {
  listAccessKeys: {
    parse: fields({ after: optionalName, limit: pageLimit }),
    run(reader, { after = '', limit }) {
      const cursor = reader.scan(ACCESS_KEYS, { from: `${textKey(after)}\0` });
      return pageOf(cursor, limit, ({ secret: _, serial: _serial, ...key }) => key);
    },
  },
};
