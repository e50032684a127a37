import type { GenericSchema } from 'valibot';
import type { Permissions } from '../api/common.js';
import { ConsoleError } from '../errors.js';
import type { Backend } from '../server/app.js';
import type { Call, Connection } from '../server/call.js';
import type { StoreAccount } from './source.js';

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

export type Routes = Backend<StoreSession>['routes'];

export const withAccount =
  (run: (account: StoreAccount, call: Call) => Promise<unknown>): Routes[string] =>
  async (call, session) =>
    await run(await session.account(call.connection), call);

/** The account is found last, since its key may be revoked while the body is on its way. */
export const withBody =
  <Body>(
    schema: GenericSchema<unknown, Body>,
    run: (account: StoreAccount, body: Body, call: Call) => Promise<unknown>,
  ): Routes[string] =>
  async (call, session) => {
    const body = await call.json(schema);
    return await run(await session.account(call.connection), body, call);
  };

/** An optional part of a `StoreSource`, or the result of its optional method. */
export function offered<Part>(part: Part | undefined): Part {
  if (part !== undefined) return part;
  throw new ConsoleError('NotFound', 'This store does not offer that. Upgrade it.');
}

type Authenticate = (
  timeoutMs: number,
  connection: Connection,
) => Promise<StoreAccount | undefined>;

/** A login, which is checked again for every request. */
export class StoreSession {
  /** Its bearer works on every node, so its tickets must too. */
  readonly isPortable: boolean;
  readonly #authenticate: Authenticate;
  #account: StoreAccount | undefined;

  constructor(authenticate: Authenticate, account: StoreAccount, isPortable = false) {
    this.#authenticate = authenticate;
    this.#account = account;
    this.isPortable = isPortable;
  }

  end(): void {
    this.#account = undefined;
  }

  /** The account is for this request only: the next may come from another address. */
  async account(connection: Connection, timeoutMs = LOOKUP_TIMEOUT_MS): Promise<StoreAccount> {
    if (this.#account !== undefined) {
      const account = await this.#authenticate(timeoutMs, connection);
      // Another request may have seen the revocation meanwhile.
      this.#account &&= account;
    }
    if (this.#account !== undefined) return this.#account;
    throw new ConsoleError(
      'LoginRequired',
      'The session has ended, or its key was revoked. Log in again.',
    );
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
