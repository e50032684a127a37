/** Records the users whose tokens the leader has verified (spec: O-150a, O-150c). */
import * as v from 'valibot';
import type { Transaction } from '../../db/types.js';
import { SIGN_IN_LEVEL } from '../../model/access/providers.js';
import { count } from '../../rpc/control/parse.js';
import type { SignIn } from '../../rpc/om/sign-ins.js';
import { noteRevision, requireCaller } from '../state/buckets.js';
import { addCount } from '../state/counters.js';
import { countNamed, removeKey, requireKey } from '../state/identities.js';
import { concealSecret, type Keyring } from '../state/keyring.js';
import { admitSignIn, expiredUsers, requireProvider } from '../state/sign-ins.js';
import { ACCESS_KEYS, PROVIDERS } from '../state/tables.js';
import { secretKey } from './access-keys.js';
import { fields, type SomeCommands } from './method-types.js';
import { caller, flag, instant, name } from './schemas.js';

function record(
  tx: Transaction,
  given: SignIn & { readonly sealedSecret?: string },
  timeMs: number,
): { id: string; serial?: number } {
  const { provider, issuer, name, claims, pausesMs } = given;
  const { id, known, policyNames, digest } = admitSignIn(tx, given);
  const hasRights = policyNames.length > 0;
  if (known === undefined) {
    if (!hasRights) return { id };
    countNamed(tx, 'signed-in users', 1);
    tx.put(PROVIDERS, provider, { ...requireProvider(tx, provider), issuer });
  }
  const { untilMs = 0, issuedMs = 0, signOuts = 0 } = known?.signIn ?? {};
  const isSame =
    known?.signIn?.digest === digest && `${known.policyNames ?? ''}` === `${policyNames}`;
  const isChanged = known !== undefined && !isSame;
  if (isChanged) noteRevision(tx);
  const { secret, sealedSecret } = isSame ? known : given;
  const serial = (isSame && known.serial) || addCount(tx, 'accessKeysEver', 1);
  tx.put(ACCESS_KEYS, id, {
    id,
    user: id,
    name,
    needsPolicy: true,
    claims,
    secret,
    serial,
    createdMs: known?.createdMs ?? timeMs,
    ...(sealedSecret && { sealedSecret }),
    ...(hasRights && { policyNames }),
    ...(known?.isParent && { isParent: true }),
    signIn: {
      provider,
      digest,
      signOuts,
      pausesMs,
      atMs: timeMs,
      issuedMs: Math.max(issuedMs, given.issuedMs),
      // After a change, the row must outlast the older tokens that it refuses.
      untilMs: Math.max(untilMs, given.untilMs, isChanged ? given.tokenExpiresMs : 0),
    },
  });
  return hasRights ? { id, serial } : { id };
}

export const signInCommands = (
  keyring: Keyring,
): SomeCommands<'recordSignIn' | 'changeSessions' | 'expireSignIns'> => ({
  recordSignIn: {
    since: SIGN_IN_LEVEL,
    parse: fields({
      provider: name,
      revision: count,
      issuer: name,
      subject: v.string(),
      name,
      claims: v.record(name, v.array(v.string())),
      claimed: v.array(v.string()),
      issuedMs: instant,
      tokenExpiresMs: instant,
      untilMs: instant,
      pausesMs: instant,
      secret: secretKey,
    }),
    conceal: concealSecret(keyring),
    apply: (tx, args, { timeMs }) => record(tx, args, timeMs),
  },
  changeSessions: {
    since: SIGN_IN_LEVEL,
    parse: fields({ ...caller, untilMs: v.optional(instant), signsOut: flag }),
    apply(tx, args) {
      requireCaller(tx, args);
      const key = requireKey(tx, args.accessKeyId ?? '');
      if (key.signIn === undefined) return {};
      const untilMs = Math.max(key.signIn.untilMs, args.untilMs ?? 0);
      const signOuts = key.signIn.signOuts + (args.signsOut ? 1 : 0);
      tx.put(ACCESS_KEYS, key.id, { ...key, signIn: { ...key.signIn, untilMs, signOuts } });
      return {};
    },
  },
  expireSignIns: {
    since: SIGN_IN_LEVEL,
    parse: fields({}),
    async apply(tx, _, { timeMs }) {
      for (const key of await expiredUsers(tx, timeMs)) removeKey(tx, key);
      return {};
    },
  },
});
