/** How a starting node makes sure that it is a member of the OM and the SCM, and has caught up. */

import { backoffMs, sleep } from '../../common/time.js';
import type { NodeRef } from '../../model/blocks.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import type { GroupApi, GroupMembers } from '../../rpc/api/group-api.js';
import type { Connections } from '../../rpc/control/connections.js';
import type { ServiceClient } from '../../rpc/control/service.js';
import type { NodeRecord } from './node-record.js';
import { FULL_SIZE, type SetUpContext, untilAvailable } from './set-up.js';

export type ServiceName = 'om' | 'scm';

export interface MembershipContext extends SetUpContext {
  readonly connections: Pick<Connections, 'send'>;
}

/** A group has removed this node's member or was replaced, so its log cannot be continued. */
export class MustRejoin extends StoreError {
  constructor(message = 'this node joins its groups again') {
    super('Unavailable', message);
  }
}

const REPORT_EVERY_MS = 10_000;
/** The leader's connection to a node that was down takes about a second to come back. */
const SEEN_WITHIN_MS = 3000;

/**
 * `member`: it is one, or has become one. `removed`: it was one, and the group needs it again,
 * since the node that took its address is gone or too few members are left. `not-needed`: the
 * group has enough other members.
 */
export async function ensureMembership(
  context: MembershipContext,
  service: ServiceName,
  { id, address, isSetUp, startedRoles, moves = {} }: NodeRecord,
): Promise<'member' | 'removed' | 'not-needed'> {
  const group: ServiceClient<GroupApi> = context.client[service];
  const node = { id, address };
  const ask = (): Promise<GroupMembers> =>
    untilAvailable(context, (call) => group.call('getMembers', { isFresh: true }, call));
  let found = await ask();
  const own = found.members.find((member) => member.id === id);
  if (own === undefined && isSetUp && startedRoles.includes(service)) {
    const { members } = found;
    const isNeeded = members.length < FULL_SIZE || members.some((one) => one.address === address);
    return isNeeded ? 'removed' : 'not-needed';
  }
  if (own !== undefined && own.address !== address && isSetUp && moves[own.address] !== address) {
    throw new StoreError(
      'InvalidConfiguration',
      `this node has moved to ${own.address}, so this directory is an old copy of it. To add a ` +
        `node, give it a new --dir. To move it here, give --moved ${own.address}=${address}`,
    );
  }
  if (own?.address !== address) {
    await untilAvailable(context, (call) => group.call('addMember', { node }, call));
    found = await ask();
  }
  await catchUp(context, service, node);
  const { runtime, signal } = context;
  const deadlineMs = runtime.clock.nowMs() + SEEN_WITHIN_MS;
  for (let attempt = 0; !isHealthy(found, id) && runtime.clock.nowMs() < deadlineMs; attempt++) {
    await sleep(runtime, backoffMs(attempt), signal);
    found = await ask();
  }
  return 'member';
}

function isHealthy({ states }: GroupMembers, id: string): boolean {
  return (states?.find((state) => state.id === id)?.health ?? 'healthy') === 'healthy';
}

/** By then the leader has compared its log with this member's, which stops if they differ. */
async function catchUp(
  { connections, runtime, logger, signal }: MembershipContext,
  service: ServiceName,
  { address }: NodeRef,
): Promise<void> {
  const request = { service, method: 'catchUp', requestId: '-', args: {} };
  let reportedMs = runtime.clock.nowMs();
  for (let attempt = 0; ; attempt++) {
    try {
      await connections.send(address, request, REPORT_EVERY_MS, signal);
      return;
    } catch (error) {
      if (!isStoreError(error, 'Unavailable')) throw error;
      if (runtime.clock.nowMs() - reportedMs >= REPORT_EVERY_MS) {
        reportedMs = runtime.clock.nowMs();
        logger.log('warn', `catching up with the ${service.toUpperCase()}: ${error.message}`);
      }
    }
    await sleep(runtime, backoffMs(attempt), signal);
  }
}
