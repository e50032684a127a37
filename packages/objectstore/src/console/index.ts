/** Gives the web console its data. */
import type { StoreSource } from 'kontiki-console';
import type { ClusterClient } from '../client/cluster-client.js';
import { withoutStraySpace } from '../model/credentials.js';
import { isStoreError } from '../model/errors.js';
import { accountOf, type Gateway } from './account.js';
import type { AuditNotes } from './audit.js';
import type { Client } from './authorizer.js';
import { shown } from './errors.js';
import { isSameSecret, issueToken, redeemToken, usableKey } from './tokens.js';

export type { Presign } from './account.js';

const LIST_TIMEOUT_MS = 5000;

const notesOf = (client: Client | undefined): AuditNotes => client?.notes ?? {};

export function storeSourceOf(
  cluster: ClusterClient,
  gateway: Gateway,
): Required<Omit<StoreSource, 'hasPublicGateway' | 'gatewayUrlFor' | 'served'>> {
  const { om } = cluster;
  return {
    async authenticate({ id, secret }, timeoutMs, client) {
      const key = await shown(usableKey(cluster, withoutStraySpace(id), timeoutMs));
      Object.assign(notesOf(client), { accessKey: key?.id });
      if (!key || key.signIn || !isSameSecret(secret, key.secret)) return undefined;
      return accountOf({ cluster, gateway, key, client: client ?? {} });
    },
    async resume(token, timeoutMs, client) {
      const found = await shown(redeemToken(cluster, token, timeoutMs));
      return (
        found && {
          account: accountOf({ cluster, gateway, client, ...found }),
          scope: found.session.scope,
        }
      );
    },
    async listProviders() {
      const { items } = await shown(
        om
          .call('listProviders', {}, { timeoutMs: LIST_TIMEOUT_MS })
          // An OM of an earlier release has none.
          .catch((error) =>
            isStoreError(error, 'NotSupported') ? { items: [] } : Promise.reject(error),
          ),
      );
      return items.flatMap(({ name, displayName = name, hasLogin }) =>
        hasLogin ? { name, displayName } : [],
      );
    },
    beginSignIn: (provider, redirectUri) =>
      shown(om.call('beginSignIn', { provider, redirectUri })),
    async finishSignIn(sealed, query, client) {
      const { key, expiresMs } = await shown(om.call('finishSignIn', { sealed, query }));
      Object.assign(notesOf(client), { user: key.user, accessKey: key.id });
      return issueToken(cluster, key, { expiresMs, signOuts: key.signIn?.signOuts });
    },
  };
}
