/** Sets and removes OpenID providers. What narrows one holds at once (spec: O-150b). */
import { isDeepStrictEqual } from 'node:util';
import * as v from 'valibot';
import type { Transaction } from '../../db/types.js';
import {
  flawOfProvider,
  maxSecondsOf,
  PROVIDER_FIELDS,
  type Provider,
  SIGN_IN_LEVEL,
} from '../../model/access/providers.js';
import { StoreError } from '../../model/errors.js';
import { KEY_BYTES, type Random } from '../../model/sealing.js';
import { noteRevision, revisionOf } from '../state/buckets.js';
import { addCount } from '../state/counters.js';
import { allKeys, countNamed, findPolicy, removeKey } from '../state/identities.js';
import type { Keyring } from '../state/keyring.js';
import { requireProvider } from '../state/sign-ins.js';
import { ACCESS_KEYS, PROVIDERS, type ProviderRow } from '../state/tables.js';
import { fields, type PreparedCommand, type SomeCommands } from './method-types.js';
import { name } from './schemas.js';

/** Whether the provider's users may no longer be those whom it admits. */
const admitsOthers = (before: Provider, after: Provider): boolean =>
  (['clientId', 'claim', 'require', 'userInfo'] as const).some(
    (one) => !isDeepStrictEqual(before[one], after[one]),
  );

/** Ends the sessions of a provider's users, and gives each the policies of `policiesOf`. */
async function resetUsers(
  tx: Transaction,
  provider: string,
  policiesOf: (former: readonly string[]) => readonly string[] | undefined,
): Promise<number> {
  let count = 0;
  for (const { policyNames: former, signIn, ...key } of await allKeys(tx)) {
    if (signIn?.provider !== provider) continue;
    const policyNames = former && policiesOf(former);
    tx.put(ACCESS_KEYS, key.id, {
      ...key,
      ...(policyNames && { policyNames }),
      // The newest token must count again, although the new rules read it in another way.
      signIn: { ...signIn, issuedMs: signIn.issuedMs - 1 },
      serial: addCount(tx, 'accessKeysEver', 1),
    });
    count++;
  }
  return count;
}

/** Resolves to the number of users whose sessions have ended. */
async function applyToUsers(tx: Transaction, before: Provider, after: Provider): Promise<number> {
  const { name, policies } = after;
  if (admitsOthers(before, after) || policies?.some((one) => !findPolicy(tx, one))) {
    return await resetUsers(tx, name, () => undefined);
  }
  const isSame =
    isDeepStrictEqual(before.policies, policies) && maxSecondsOf(after) >= maxSecondsOf(before);
  return isSame ? 0 : await resetUsers(tx, name, (former) => policies ?? former);
}

const withoutSecret = ({ clientSecret: _, ...rest }: Provider): Provider => rest;

export function putProviderCommand(
  keyring: Keyring,
  random: Random,
): PreparedCommand<'putProvider', string> {
  return {
    since: ({ provider }) => (provider.jwksUrl === undefined ? SIGN_IN_LEVEL : 5),
    parse: fields({ provider: v.object(PROVIDER_FIELDS) }),
    prepare({ provider }) {
      const flaw = flawOfProvider(provider);
      if (flaw !== undefined) throw new StoreError('InvalidArgument', flaw);
      return Buffer.from(random.bytes(KEY_BYTES)).toString('base64');
    },
    conceal({ provider }, rows) {
      if (provider.clientSecret === undefined || !keyring.canSeal(rows)) return { provider };
      return {
        provider: withoutSecret(provider),
        sealedSecret: keyring.seal(rows, 'token', provider.clientSecret),
      };
    },
    async apply(
      tx,
      { provider, sealedSecret }: Pick<ProviderRow, 'provider' | 'sealedSecret'>,
      { prepared },
    ) {
      const known = tx.get(PROVIDERS, provider.name);
      // MinIO's settings would take the `require` from a declared provider.
      if (known && provider.origin && !known.provider.origin)
        return { isChanged: false, revision: known.revision, endedUsers: 0, isOverruled: true };
      if (known === undefined) countNamed(tx, 'providers', 1);
      const isSame =
        known &&
        JSON.stringify(withoutSecret(known.provider)) === JSON.stringify(withoutSecret(provider));
      if (!isSame) noteRevision(tx);
      const revision = isSame ? known.revision : revisionOf(tx);
      const endedUsers = known && !isSame ? await applyToUsers(tx, known.provider, provider) : 0;
      tx.put(PROVIDERS, provider.name, {
        stateKey: known?.stateKey ?? prepared,
        issuer: known?.issuer,
        provider,
        sealedSecret,
        revision,
      });
      const hadSecret = known?.sealedSecret ?? known?.provider.clientSecret;
      const losesSecret = !!hadSecret && !(sealedSecret ?? provider.clientSecret);
      return { isChanged: !isSame, revision, endedUsers, losesSecret };
    },
  };
}

export const providerCommands: SomeCommands<'removeProvider' | 'acceptIssuer' | 'switchProvider'> =
  {
    switchProvider: {
      since: SIGN_IN_LEVEL,
      parse: fields({ name, isOff: v.boolean() }),
      async apply(tx, { name, isOff }) {
        tx.put(PROVIDERS, name, { ...requireProvider(tx, name), isOff });
        if (isOff) await resetUsers(tx, name, () => undefined);
        noteRevision(tx);
        return {};
      },
    },
    removeProvider: {
      since: SIGN_IN_LEVEL,
      parse: fields({ name }),
      async apply(tx, { name }) {
        requireProvider(tx, name);
        const keys = await allKeys(tx);
        const users = new Set(
          keys.flatMap(({ id, signIn }) => (signIn?.provider === name ? id : [])),
        );
        await resetUsers(tx, name, () => undefined);
        for (const key of keys.filter(({ id, parentId = id }) => users.has(parentId))) {
          // The next start may declare the provider again.
          if (!(key.signIn && key.isDisabled)) removeKey(tx, key);
        }
        tx.delete(PROVIDERS, name);
        countNamed(tx, 'providers', -1);
        noteRevision(tx);
        return {};
      },
    },
    acceptIssuer: {
      since: SIGN_IN_LEVEL,
      parse: fields({ name, issuer: name }),
      apply(tx, { name, issuer }) {
        tx.put(PROVIDERS, name, { ...requireProvider(tx, name), issuer });
        return {};
      },
    },
  };
