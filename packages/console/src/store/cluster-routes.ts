import * as v from 'valibot';
import type { StoreOperation } from '../api/operations.js';
import type { NodeAction, StoreReport } from '../api/store.js';
import { ConsoleError, messageOf } from '../errors.js';
import type { StoreConsoleOptions } from '../options.js';
import type { Backend } from '../server/app.js';
import { confirm, name } from '../server/call.js';
import { requirePermission, type StoreSession } from './session.js';
import type { StoreAccount } from './source.js';
import { Throughput } from './throughput.js';

/** Browsers that ask within this time share one status. */
const STATUS_REUSE_MS = 500;
/** Well within the time after which an idle connection is closed. */
const REPLY_WITHIN_MS = 90_000;
const STILL_RUNNING = "This takes longer, and goes on. The node's log will have the result.";
const MAX_MAINTENANCE_MS = 7 * 86_400_000;

const NODE_ACTIONS: readonly NodeAction[] = ['decommission', 'recommission', 'remove'];
const durationMs = v.pipe(
  v.number(),
  v.integer(),
  v.minValue(1000),
  v.maxValue(MAX_MAINTENANCE_MS),
);
const ACTION = v.variant('action', [
  v.strictObject({ action: v.picklist(NODE_ACTIONS), node: name, confirm }),
  v.strictObject({ action: v.picklist(['freeze', 'unfreeze', 'backup']), confirm }),
  v.strictObject({ action: v.picklist(['scrub', 'cancelScrub']), node: v.optional(name), confirm }),
  v.strictObject({ action: v.literal('pause'), node: name, durationMs, confirm }),
  v.strictObject({ action: v.literal('resume'), node: name, confirm }),
  v.strictObject({
    action: v.picklist(['emptyDisk', 'keepDisk']),
    node: name,
    path: name,
    confirm,
  }),
]);

type Change = StoreOperation | NodeChange;
type NodeChange = { readonly action: NodeAction; readonly node: string };

const isNodeChange = (change: Change): change is NodeChange =>
  NODE_ACTIONS.some((action) => action === change.action);

async function apply(account: StoreAccount, change: Change): Promise<{ message?: string }> {
  if (isNodeChange(change)) {
    await account.changeNode(change.node, change.action);
    return {};
  }
  if (account.operate !== undefined) return { message: await account.operate(change) };
  throw new ConsoleError('NotFound', 'This store does not offer that action. Use its command.');
}

export function clusterRoutes(options: StoreConsoleOptions): Backend<StoreSession>['routes'] {
  const { allowChanges, logger } = options;
  const throughput = new Throughput();
  let shared: { untilMs: number; report?: Promise<StoreReport> } = { untilMs: 0 };
  const read = async (account: StoreAccount, entry: typeof shared): Promise<StoreReport> => {
    try {
      const status = await account.status();
      return { ...status, throughput: throughput.add(status.storage?.nodes, Date.now()) };
    } finally {
      entry.untilMs = performance.now() + STATUS_REUSE_MS;
    }
  };
  /** The backup of a large store outlasts the request, so the log gets every result. */
  const change = (account: StoreAccount, asked: Change) =>
    new Promise<{ message?: string }>((resolve, reject) => {
      const disk = 'path' in asked ? ` ${JSON.stringify(asked.path)}` : '';
      const node = 'node' in asked ? ` of node ${asked.node}` : '';
      const what = `console: ${asked.action}${disk}${node} by ${account.user}`;
      const timer = setTimeout(resolve, REPLY_WITHIN_MS, { message: STILL_RUNNING }).unref();
      apply(account, asked)
        .finally(() => {
          clearTimeout(timer);
          shared = { untilMs: 0 };
        })
        .then(
          (reply) => {
            logger?.log('info', what);
            resolve(reply);
          },
          (error: unknown) => {
            logger?.log('info', `${what} failed: ${messageOf(error)}`);
            reject(error);
          },
        );
    });
  return {
    'GET /api/store/status': async (call, session) => {
      const account = requirePermission(
        await session.lastKnownAccount(call.connection),
        'viewCluster',
      );
      if (shared.untilMs <= performance.now()) shared = { untilMs: Number.POSITIVE_INFINITY };
      shared.report ??= read(account, shared);
      return await shared.report;
    },
    'POST /api/store/actions': async (call, session) => {
      requirePermission(await session.account(call.connection), 'changeCluster');
      if (allowChanges !== true) {
        const next = 'Start the node with --console-allow-changes.';
        throw new ConsoleError('Forbidden', `This console may not change the cluster. ${next}`);
      }
      const { confirm: _, ...asked } = await call.json(ACTION);
      // The key may have been revoked while the body was on its way.
      return await change(
        requirePermission(await session.account(call.connection), 'changeCluster'),
        asked,
      );
    },
  };
}
