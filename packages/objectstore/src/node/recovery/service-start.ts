/** Chooses what a restored OM or SCM begins with. */
import { lineageOf } from '../../rpc/api/node-api.js';
import type { Platform } from '../platform.js';
import type { ServiceName } from '../startup/membership.js';
import type { NodeDirectory } from '../startup/node-file.js';
import type { MemberCondition } from './condition.js';
import { type ReadableLog, reachOf } from './readable-log.js';
import type { Remains } from './remains.js';
import type { RestoreRequest } from './restore-plan.js';
import { salvage } from './salvage.js';
import { formatOf } from './seed.js';
import { positionIn } from './sources.js';
import type { Origin } from './staging.js';

/** What a service begins with, and the log whose later entries it applies. */
export type Start = readonly [origin: Origin, log?: ReadableLog | undefined];

interface StartContext extends Pick<RestoreRequest, 'signal' | 'onProgress'> {
  readonly platform: Platform;
  readonly mirror: NodeDirectory['mirror'];
}

/**
 * A service begins with the later of its database and the backup, and applies its log. If damage
 * keeps both from getting as far as the node had come, it is combined from all that is left.
 */
export async function chooseStart(
  { platform, mirror, signal, onProgress }: StartContext,
  remains: Remains,
  name: ServiceName,
  member: MemberCondition,
): Promise<Start | undefined> {
  const { node, backup, leftovers } = remains;
  const { appliedIndex } = member;
  // Positions in the logs of two clusters say nothing about each other.
  const isOfLog = backup?.cluster.id === node.cluster.id;
  const backedUp = isOfLog ? await positionIn({ mirror, signal }, backup, name) : -1;
  const found = member.log === undefined ? undefined : await leftovers.log(name);
  const log = appliedIndex === undefined && found?.entries.size === 0 ? undefined : found;
  const isOwn = appliedIndex !== undefined && appliedIndex >= backedUp;
  if (isOwn && mirror.doubt === undefined) return ['own', log];
  const isWhole = log?.entries.has(0) === true;
  const intact: Start | undefined = isOwn
    ? ['own', log]
    : backup !== undefined
      ? [backup, isOfLog ? log : undefined]
      : isWhole
        ? ['empty', log]
        : undefined;
  const isOfSuccessor = !isOfLog && backup && lineageOf(backup.cluster).includes(node.cluster.id);
  if (isOfSuccessor) return intact;
  const salvaged = await salvage({
    ...{ name, format: formatOf(name, platform), log, signal, onProgress },
    leftovers: await leftovers.of(name),
    beyond: reachOf(intact?.[1], Math.max(appliedIndex ?? -1, backedUp)),
  });
  return salvaged === undefined ? intact : [salvaged, log];
}
