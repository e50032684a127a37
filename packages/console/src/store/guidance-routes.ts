/** What pages show to help with a choice or a problem. */
import * as v from 'valibot';
import { ConsoleError } from '../errors.js';
import { name } from '../server/call.js';
import { offered, type Routes, requirePermission, withAccount } from './session.js';
import type { StoreSource } from './source.js';
import { isDirect } from './transfers.js';

export const guidanceRoutes = (store: StoreSource): Routes => ({
  'GET /api/store/endpoint': withAccount(async (_, call) => {
    const { page } = call.query({ page: v.optional(name) });
    const isKnown = store.hasPublicGateway || isDirect(call, call.baseUrl(page));
    return { url: (isKnown && store.gatewayUrlFor?.(call.hostname)) || null };
  }),
  'GET /api/store/redundancies': withAccount(async (account) => ({
    items: await offered(requirePermission(account, 'manageKeys').listRedundancies?.()),
  })),
  // A finding matters most while the OM has no majority, and cannot check a key.
  'GET /api/store/finding': async (call, session) => {
    const account = await session.lastKnownAccount(call.connection);
    const help = account.explainFinding?.(call.query({ code: name }).code);
    if (help !== undefined) return help;
    throw new ConsoleError('NotFound', 'This node does not know that finding. Upgrade the node.');
  },
});
