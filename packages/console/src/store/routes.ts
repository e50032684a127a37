import * as v from 'valibot';
import type { StoreConsoleOptions } from '../options.js';
import { App, type Backend } from '../server/app.js';
import { type Call, count, name } from '../server/call.js';
import type { RequestHandler } from '../server/listen.js';
import { clusterRoutes } from './cluster-routes.js';
import { LOOKUP_TIMEOUT_MS, requirePermission, StoreSession } from './session.js';
import { settingsRoutes } from './settings-routes.js';
import { snapshotRoutes } from './snapshot-routes.js';
import type { StoreAccount } from './source.js';
import { Transfers } from './transfers.js';

type Routes = Backend<StoreSession>['routes'];

const MAX_SHARE_SECONDS = 7 * 86_400;

const flag = v.optional(v.boolean(), false);
const prefix = v.optional(v.pipe(v.string(), v.maxLength(1024)), '');
const cursor = v.optional(v.pipe(v.string(), v.maxLength(8192)));
const object = { bucket: name, key: name, versionId: v.optional(name) };
const LIST = {
  bucket: name,
  prefix,
  cursor,
  limit: count(1, 1000, 100),
  versions: v.pipe(
    v.optional(v.picklist(['true', 'false']), 'false'),
    v.transform((text) => text === 'true'),
  ),
};
const SHARE = v.strictObject({
  ...object,
  seconds: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(MAX_SHARE_SECONDS)),
});
const NEW_KEY = v.strictObject({
  user: name,
  isAdmin: flag,
  isReadOnly: flag,
  buckets: v.optional(v.nullable(v.pipe(v.array(name), v.minLength(1))), null),
});

const withAccount =
  (run: (account: StoreAccount, call: Call) => Promise<unknown>): Routes[string] =>
  async (call, session) =>
    await run(await session.account(call.connection), call);

const BUCKET_ROUTES: Routes = {
  'GET /api/store/buckets': withAccount((account, call) => {
    const query = call.query({ prefix, cursor });
    return account.listBuckets(query.prefix, query.cursor);
  }),
  'POST /api/store/buckets': withAccount(async (account, call) => {
    const bucket = await call.json(
      v.strictObject({ name, isVersioned: flag, redundancy: v.optional(name) }),
    );
    await account.createBucket(bucket.name, bucket.isVersioned, bucket.redundancy);
  }),
  'DELETE /api/store/buckets': withAccount((account, call) =>
    account.deleteBucket(call.query({ name }).name),
  ),
  'GET /api/store/objects': withAccount((account, call) => account.listObjects(call.query(LIST))),
  'GET /api/store/object': withAccount((account, call) =>
    account.describeObject(call.query({ bucket: name, key: name })),
  ),
  'GET /api/store/replicas': withAccount((account, call) =>
    account.locateObject(call.query(object)),
  ),
  'DELETE /api/store/object': withAccount((account, call) =>
    account.deleteObject(call.query(object)),
  ),
  'POST /api/store/shares': withAccount(async (account, call) => ({
    url: await account.share({ ...(await call.json(SHARE)), hostname: call.hostname }),
  })),
};

const KEY_ROUTES: Routes = {
  'GET /api/store/keys': withAccount((account, call) =>
    requirePermission(account, 'manageKeys').listAccessKeys(call.query({ cursor }).cursor),
  ),
  'POST /api/store/keys': withAccount(async (account, call) =>
    requirePermission(account, 'manageKeys').createAccessKey(await call.json(NEW_KEY)),
  ),
  'DELETE /api/store/keys': withAccount((account, call) =>
    requirePermission(account, 'manageKeys').revokeAccessKey(call.query({ id: name }).id),
  ),
};

export function storeApp(options: StoreConsoleOptions): RequestHandler {
  const { store } = options;
  const transfers = new Transfers();
  const backend: Backend<StoreSession> = {
    kind: 'store',
    async logIn(call) {
      const credentials = await call.json(v.strictObject({ id: name, secret: name }));
      const account = await store.authenticate(credentials, LOOKUP_TIMEOUT_MS, call.connection);
      return account && new StoreSession(store, credentials, account);
    },
    async describe(session, call) {
      const { user, permissions } = await session.lastKnownAccount(call.connection);
      const changeCluster = permissions.changeCluster && options.allowChanges === true;
      return { user, permissions: { ...permissions, changeCluster } };
    },
    routes: {
      ...clusterRoutes(options),
      ...BUCKET_ROUTES,
      ...settingsRoutes(options),
      ...snapshotRoutes(options),
      ...KEY_ROUTES,
      'PUT /api/store/object': (call, session) => transfers.upload(call, session),
      'POST /api/store/downloads': async (call, session) =>
        await transfers.prepare(call, session, await call.json(v.strictObject(object))),
    },
    ticketRoutes: { 'GET /api/store/content': (call) => transfers.download(call) },
  };
  return new App(backend, options);
}
