import * as v from 'valibot';
import { ConsoleError } from '../errors.js';
import type { ServingOptions } from '../options.js';
import { App, type Backend } from '../server/app.js';
import { type Call, confirm, count, name } from '../server/call.js';
import type { RequestHandler } from '../server/listen.js';
import { isSameSecret } from '../server/tokens.js';
import { perform } from './actions.js';
import type { Monitor } from './monitor.js';

const LIST = {
  search: v.optional(v.string(), ''),
  offset: count(0, 1e9, 0),
  limit: count(1, 1000, 50),
};
const target = { group: name, member: name, confirm };
const ACTION = v.variant('action', [
  v.strictObject({
    ...target,
    action: v.picklist(['transferLeadership', 'snapshot', 'removeMember']),
  }),
  v.strictObject({
    ...target,
    action: v.literal('addMember'),
    address: v.pipe(name, v.regex(/^(\[[\da-f:.]+\]|[\w.-]+):\d{1,5}$/i)),
    isListener: v.optional(v.boolean()),
  }),
]);

export function raftApp(
  monitor: Monitor,
  options: ServingOptions & { readonly token: string },
): RequestHandler {
  const changeCluster = options.allowChanges === true;
  const permissions = { viewCluster: true, changeCluster, manageKeys: false, createBuckets: false };
  const sessionOf = (token: string) => isSameSecret(token, options.token) || undefined;
  const act = async (call: Call): Promise<{ message: string }> => {
    if (!changeCluster) {
      throw new ConsoleError(
        'Forbidden',
        'This console only reads. Start it with --allow-changes.',
      );
    }
    const action = await call.json(ACTION);
    const group = monitor.group(action.group);
    await monitor.refresh(group);
    if (group.survey === undefined) throw new ConsoleError('NotFound', 'The group was removed.');
    const message = await perform(action, group.survey, monitor.connection);
    group.note({ kind: 'action', text: message });
    options.logger?.log('info', `console: group ${group.id.uuid}: ${message}`);
    return { message };
  };
  const backend: Backend<true> = {
    kind: 'raft',
    logIn: async (call) => sessionOf((await call.json(v.strictObject({ token: name }))).token),
    sessionOf,
    describe: () => Promise.resolve({ user: null, permissions }),
    routes: {
      'GET /api/raft/groups': (call) => monitor.list(call.query(LIST)),
      'GET /api/raft/group': (call) => monitor.report(call.query({ id: name }).id),
      'GET /api/raft/events': () => ({ events: monitor.timeline.events }),
      'POST /api/raft/actions': act,
    },
  };
  return new App(backend, options);
}
