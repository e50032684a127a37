/** The redundancy policy that a start asks for. */

import { resolve } from 'kontiki/internal';
import { sleep } from '../../common/time.js';
import type { Mirror } from '../../mirror/mirror.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import {
  codeOf,
  domainsToChoose,
  parseRedundancy,
  type Redundancy,
} from '../../model/redundancy.js';
import type { ClusterDescription } from '../../rpc/api/node-api.js';
import type { NodeRecord } from '../startup/node-record.js';
import { type SetUpContext, untilAvailable } from '../startup/set-up.js';
import { countDrives, policyForDrives } from './default-policy.js';
import type { NodeOptions } from './options.js';

type Options = Pick<NodeOptions, 'redundancy' | 'replicas' | 'disks'>;

/** After its first start, a node cannot tell a founder that is late from one that was removed. */
const FOUNDER_WAIT_MS = 10_000;

/** Without `disks`, the node's directory is its one disk. */
const diskCountOf = ({ disks = [] }: Options): number =>
  Math.max(1, new Set(disks.map((disk) => resolve(disk))).size);

/** For a node that is about to found a store alone. */
export function checkDisksHoldPolicy(options: Options): void {
  if (options.redundancy === undefined) return;
  const policy = parseRedundancy(options.redundancy);
  const code = codeOf(policy);
  const count = diskCountOf(options);
  if (code === undefined || count >= domainsToChoose(code)) return;
  throw new StoreError(
    'InvalidConfiguration',
    `on a single node ${policy} needs ${domainsToChoose(code)} disks, and this one has ${count}. ` +
      'Give a --disk for each, or form a cluster with --peers',
  );
}

/** The policy that `replicas` stands for, if this node is the whole store and has the disks. */
export async function mirrorOfReplicas(
  context: SetUpContext,
  { id }: NodeRecord,
  { founders }: ClusterDescription,
  options: Options,
): Promise<Redundancy | undefined> {
  const { replicas = 1 } = options;
  if (options.redundancy !== undefined || replicas === 1 || diskCountOf(options) < replicas)
    return undefined;
  if (founders.some((founder) => founder.id !== id)) return undefined;
  const status = await untilAvailable(context, (call) =>
    context.client.scm.call('getStatus', {}, call),
  );
  const isAlone = status.nodes.every((node) => node.id === id);
  return isAlone && replicas > status.replicas ? `mirror-${replicas}` : undefined;
}

/** For a node that is the whole store, and has neither `--dir` nor options for its redundancy. */
export function defaultPolicyOf(
  options: NodeOptions,
  { om, founders }: ClusterDescription,
  mirror: Mirror,
): Redundancy | undefined {
  return founders.length === 1 && om.length === 1 ? policyOfDisks(options, mirror) : undefined;
}

function policyOfDisks({ directory, replicas, disks = [] }: NodeOptions, { places }: Mirror) {
  if (directory !== undefined || replicas !== undefined) return undefined;
  return policyForDrives(countDrives(disks, (disk) => places.ofDisk(disk).device));
}

/** That of the policy which a node will set if it founds a store alone. */
export function plannedParityOf(options: NodeOptions, mirror: Mirror): number {
  const { redundancy, replicas = 1 } = options;
  if (redundancy !== undefined) return codeOf(parseRedundancy(redundancy))?.m ?? 0;
  if (replicas > 1) return diskCountOf(options) < replicas ? 0 : replicas - 1;
  return codeOf(policyOfDisks(options, mirror))?.m ?? 0;
}

/** Sets the policy unless one was ever set, so that an old command line never recodes a store. */
export async function setFirstPolicy(
  context: SetUpContext,
  { founders }: ClusterDescription,
  wish: {
    readonly policy: Redundancy;
    readonly isFirstStart: boolean;
    readonly isDefault: boolean;
  },
): Promise<void> {
  const { client, runtime, logger, signal } = context;
  const policy = parseRedundancy(wish.policy);
  const datanodes = founders.filter(({ roles }) => roles.includes('datanode'));
  const isFounding = wish.isFirstStart;
  const deadlineMs = isFounding
    ? Number.POSITIVE_INFINITY
    : runtime.clock.nowMs() + FOUNDER_WAIT_MS;
  // The SCM would judge the policy by those founders alone that happen to have registered.
  await untilAvailable(context, async (call) => {
    for (let polls = 0; runtime.clock.nowMs() < deadlineMs; polls++) {
      const { nodes, redundancy } = await client.scm.call('getStatus', {}, call);
      const late = datanodes.find(({ id }) => !nodes.some((node) => node.id === id));
      if (late === undefined || codeOf(redundancy?.policy) !== undefined) return;
      if (polls === 100)
        throw new StoreError('Unavailable', `${policy} waits for the datanode ${late.address}`);
      await sleep(runtime, 100, signal);
    }
  });
  const inForce = await untilAvailable(context, (call) =>
    client.scm.call('setRedundancy', { policy, ifUnset: true }, call),
  ).catch((cause) => {
    if (!isStoreError(cause, 'InvalidArgument')) throw cause;
    throw new StoreError('InvalidConfiguration', cause.message, { cause });
  });
  if (inForce.policy === policy || wish.isDefault) return;
  const what = `the redundancy policy stays ${inForce.policy}, because a start never changes it`;
  logger.log('warn', `${what}. To change it, run \`kontiki-objectstore redundancy ${policy}\``);
}
