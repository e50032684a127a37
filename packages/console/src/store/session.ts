import type { Permissions } from '../api/common.js';
import { ConsoleError } from '../errors.js';
import type { Connection } from '../server/call.js';
import type { Credentials, StoreAccount, StoreSource } from './source.js';

export const LOOKUP_TIMEOUT_MS = 15_000;
const QUICK_LOOKUP_TIMEOUT_MS = 2000;

const REFUSALS: Readonly<Record<keyof Permissions, string>> = {
  viewCluster: "Only administrators see the cluster. Log in with an administrator's access key.",
  changeCluster: "This needs an administrator's access key without limits.",
  manageKeys: "This needs an administrator's access key without limits.",
  createBuckets: 'This access key may not create buckets. Log in with another one.',
};

export function requirePermission(account: StoreAccount, name: keyof Permissions): StoreAccount {
  if (account.permissions[name]) return account;
  throw new ConsoleError('Forbidden', REFUSALS[name]);
}

/** A login with an access key, which is checked again for every request. */
export class StoreSession {
  readonly #store: StoreSource;
  readonly #credentials: Credentials;
  #account: StoreAccount | undefined;

  constructor(store: StoreSource, credentials: Credentials, account: StoreAccount) {
    this.#store = store;
    this.#credentials = credentials;
    this.#account = account;
  }

  /** The account is for this request only: the next may come from another address. */
  async account(connection: Connection, timeoutMs = LOOKUP_TIMEOUT_MS): Promise<StoreAccount> {
    if (this.#account !== undefined) {
      const account = await this.#store.authenticate(this.#credentials, timeoutMs, connection);
      // Another request may have seen the revocation meanwhile.
      this.#account &&= account;
    }
    if (this.#account !== undefined) return this.#account;
    throw new ConsoleError('LoginRequired', 'The access key was revoked. Log in with another one.');
  }

  /** Only for the status, which matters most when the store cannot check a key. */
  async lastKnownAccount(connection: Connection): Promise<StoreAccount> {
    try {
      return await this.account(connection, QUICK_LOOKUP_TIMEOUT_MS);
    } catch (error) {
      const isOutage = error instanceof ConsoleError && error.reason === 'Unavailable';
      if (isOutage && this.#account !== undefined) return this.#account;
      throw error;
    }
  }
}
