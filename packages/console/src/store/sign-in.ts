/** Single sign-on. The store seals and checks all state, so any node can serve any step. */
import * as v from 'valibot';
import { messageOf } from '../errors.js';
import type { StoreConsoleOptions } from '../options.js';
import { type Backend, MAX_SESSIONS, SESSION_MS } from '../server/app.js';
import { type Connection, name } from '../server/call.js';
import { ExpiringMap } from '../server/tokens.js';
import { LOOKUP_TIMEOUT_MS, offered, StoreSession } from './session.js';

const START = v.strictObject({ provider: name, page: v.optional(name) });
const REPLY = v.strictObject({ sealed: v.string(), query: v.string() });

export function signInOf({
  store,
  logger,
}: StoreConsoleOptions): Required<
  Pick<Backend<StoreSession>, 'sessionOf' | 'logOut' | 'ticketRoutes'>
> {
  /** They remember their last account, for the status during an outage. */
  const sessions = new ExpiringMap<StoreSession>(SESSION_MS, MAX_SESSIONS);
  return {
    async sessionOf(bearer, call) {
      const known = sessions.get(bearer);
      if (known !== undefined) return known;
      const authenticate = async (timeoutMs: number, connection: Connection) => {
        const found = await store.resume?.(bearer, timeoutMs, connection);
        // The ticket of a link is no login.
        return found?.scope === undefined ? found?.account : undefined;
      };
      const account = await authenticate(LOOKUP_TIMEOUT_MS, call.connection);
      if (account) sessions.set(bearer, new StoreSession(authenticate, account, true));
      return sessions.get(bearer);
    },
    async logOut(session, call) {
      try {
        // The account of a key's session is found only so that the store knows who has left.
        if (session.isPortable) await (await session.account(call.connection)).signOut?.();
        else await session.lastKnownAccount(call.connection);
      } finally {
        session.end();
      }
    },
    ticketRoutes: {
      'GET /api/providers': async (call) =>
        call.sendJson(200, { items: (await store.listProviders?.()) ?? [] }),
      'POST /api/sign-in': async (call) => {
        const { provider, page } = await call.json(START);
        call.sendJson(
          200,
          await offered(store.beginSignIn?.(provider, `${call.baseUrl(page)}oauth_callback`)),
        );
      },
      'POST /api/sign-in/reply': async (call) => {
        const { sealed, query } = await call.json(REPLY);
        const session = await offered(store.finishSignIn?.(sealed, query, call.connection)).catch(
          (error) => {
            logger?.log('info', `a sign-in to the console failed: ${messageOf(error)}`);
            throw error;
          },
        );
        call.sendJson(200, { session });
      },
    },
  };
}
