import * as v from 'valibot';
import type { StoreConsoleOptions } from '../options.js';
import { App, type Backend } from '../server/app.js';
import { type Connection, name } from '../server/call.js';
import type { RequestHandler } from '../server/listen.js';
import { clusterRoutes } from './cluster-routes.js';
import { guidanceRoutes } from './guidance-routes.js';
import { OBJECT_ROUTES } from './object-routes.js';
import { servedOf } from './served.js';
import { LOOKUP_TIMEOUT_MS, StoreSession } from './session.js';
import { settingsRoutes } from './settings-routes.js';
import { signInOf } from './sign-in.js';
import { SNAPSHOT_ROUTES } from './snapshot-routes.js';
import { Transfers } from './transfers.js';
import { USER_ROUTES } from './user-routes.js';

export const storeApp = (options: StoreConsoleOptions): RequestHandler =>
  new App(storeBackend(options), options);

export function storeBackend(options: StoreConsoleOptions): Backend<StoreSession> {
  const { store } = options;
  const transfers = new Transfers(store);
  const signIn = signInOf(options);
  return {
    kind: 'store',
    ...signIn,
    served(call, outcome) {
      const request = servedOf(call, outcome);
      if (request !== undefined) store.served?.(request);
    },
    async logIn(call) {
      const credentials = await call.json(v.strictObject({ id: name, secret: name }));
      const authenticate = (timeoutMs: number, connection: Connection) =>
        store.authenticate(credentials, timeoutMs, connection);
      const account = await authenticate(LOOKUP_TIMEOUT_MS, call.connection);
      return account && new StoreSession(authenticate, account);
    },
    async describe(session, call) {
      const { user, displayName, permissions, users } = await session.lastKnownAccount(
        call.connection,
      );
      const changeCluster = permissions.changeCluster && options.allowChanges === true;
      return {
        user,
        displayName,
        permissions: { ...permissions, changeCluster },
        rights: users?.rights(),
      };
    },
    routes: {
      ...clusterRoutes(options),
      ...guidanceRoutes(store),
      ...OBJECT_ROUTES,
      ...settingsRoutes(),
      ...SNAPSHOT_ROUTES,
      ...USER_ROUTES,
      'PUT /api/store/object': (call, session) => transfers.upload(call, session),
      'POST /api/store/downloads': (call, session) => transfers.prepareDownload(call, session),
      'POST /api/store/archives': (call, session) => transfers.prepareArchive(call, session),
      'POST /api/store/previews': (call, session) => transfers.preparePreview(call, session),
      'POST /api/store/shares': (call, session) => transfers.share(call, session),
    },
    ticketRoutes: {
      ...signIn.ticketRoutes,
      'GET /api/store/content': (call) => transfers.send(call),
    },
    linkRoutes: { 'GET /api/store/shared': (call) => transfers.sendShared(call) },
  };
}
