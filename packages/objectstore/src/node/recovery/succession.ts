/**
 * A restored or recovered cluster has a new id, and lists the ids of those that it succeeds. The
 * two share no Raft group and refuse each other's calls, so their histories never mix (spec: O-31).
 * A node of the former cluster that sees the successor moves its OM and SCM to other names, and
 * joins it with its blocks (spec: O-31a).
 *
 * An operator may restore several nodes of one store. At its first start each asks the others, and
 * all follow the one that replies with the latest metadata.
 */

import { setMaxListeners } from 'node:events';
import type { Logger, Runtime } from 'kontiki';
import { backoffMs, sleep } from '../../common/time.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import { type ClusterDescription, lineageOf } from '../../rpc/api/node-api.js';
import { MustRejoin } from '../startup/membership.js';
import { FOUNDING, following, type NodeRecord, stateOf, yielding } from '../startup/node-record.js';
import { judgePeers } from '../startup/start-plan.js';
import { type Caller, describeAll, lookFor, type Member } from './running.js';

export interface SuccessionContext extends Caller {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** The addresses of `--peers` and `--join`. */
  readonly seeds: readonly string[];
  record(): NodeRecord;
  save(changes: Partial<NodeRecord>): Promise<void>;
}

const WATCH_MS = 5000;
/** How long a restored node waits for others that do not reply. One of them may be restarting. */
const PATIENCE_MS = 5000;
const REPORT_EVERY_MS = 10_000;

/** Refuses while the OM of a former cluster has a leader, and so still takes writes. */
export async function checkFormerIsDown(
  caller: Caller,
  addresses: readonly string[],
  formerIds: readonly string[],
): Promise<void> {
  const isFormer = ({ cluster }: Member): boolean => formerIds.includes(cluster.id);
  const { leader } = await lookFor(caller, addresses, isFormer);
  if (leader === undefined) return;
  throw new StoreError(
    'PreconditionFailed',
    `the cluster is running, and ${leader.address} leads its OM. To go back to an earlier state, ` +
      'stop all its nodes first. If only this node has lost data, run `kontiki-objectstore ' +
      `restore --join ${leader.address}\` without --from: it then joins again with its disks`,
  );
}

/**
 * Decides, before the roles start, which cluster this node belongs to. It follows a successor of
 * its cluster if another node runs one. If this node was restored and has not run yet, it compares
 * its metadata with that of the other restored nodes: the one with the latest founds the new
 * cluster, and the others wait for it. Two founders would split the store into two clusters.
 */
export async function settleSuccession(context: SuccessionContext): Promise<void> {
  const { runtime, logger, signal } = context;
  const startMs = runtime.clock.nowMs();
  let reportedMs = Number.NEGATIVE_INFINITY;
  for (let attempt = 0; ; attempt++) {
    const record = context.record();
    const others = await askOthers(context);
    const successor = successorOf(record, others);
    const { addresses = [], lastIndex = -1 } = record.succession ?? {};
    const restored = others.filter((other) => other.succession?.lastIndex !== undefined);
    const isBehind = restored.some((other) => hasLaterMetadata(other, lastIndex, record.id));
    const action = judgePeers({
      state: stateOf(record),
      hasSuccessor: successor !== undefined,
      others: isBehind ? 'later' : restored.length > 0 ? 'earlier' : 'none',
    });
    if (action === 'follow') return await follow(context, successor as Member);
    if (action === 'go on') return;
    if (action === 'yield') await context.save(yielding(record));
    else if (action === 'found') {
      const { formerIds = [] } = record.cluster ?? {};
      await checkFormerIsDown(context, [...addresses, ...context.seeds], formerIds);
      const isHeard = (address: string): boolean =>
        address === record.address || others.some((other) => other.address === address);
      if (addresses.every(isHeard) || runtime.clock.nowMs() - startMs >= PATIENCE_MS) {
        return await context.save(FOUNDING);
      }
    } else if (runtime.clock.nowMs() - reportedMs > REPORT_EVERY_MS && attempt > 8) {
      reportedMs = runtime.clock.nowMs();
      const next = 'Start it. If it has a new address, name that with --join';
      logger.log('warn', `waiting for the node whose OM and SCM were restored. ${next}`);
    }
    await sleep(runtime, backoffMs(attempt), signal);
  }
}

/**
 * Calls `onFailure` when the cluster of this running node has been succeeded by another.
 * `learnMembers` brings the record up to date, which may be from before the others joined.
 * `afterCheck` runs after each check that has found none.
 */
export function watchSuccession(
  context: Omit<SuccessionContext, 'signal'> & {
    learnMembers(): void;
    afterCheck(signal: AbortSignal): Promise<unknown>;
  },
  onFailure: (error: Error) => void,
): { close(): Promise<void> } {
  const closer = new AbortController();
  const { signal } = closer;
  setMaxListeners(0, signal);
  const watch = async (): Promise<never> => {
    for (;;) {
      await sleep(context.runtime, WATCH_MS, signal);
      context.learnMembers();
      await checkNotSucceeded({ ...context, signal });
      await context.afterCheck(signal);
    }
  };
  const watching = watch().catch((error) => {
    if (signal.aborted) return;
    onFailure(isStoreError(error) ? error : new StoreError('Internal', messageOf(error)));
  });
  return {
    async close() {
      closer.abort();
      await watching;
    },
  };
}

/** Throws `MustRejoin` if one of the nodes that this one knows is in a successor of its cluster. */
export async function checkNotSucceeded(context: SuccessionContext): Promise<void> {
  const others = await askOthers(context);
  const successor = successorOf(context.record(), others);
  reportSecondCluster(context, others);
  if (successor === undefined) return;
  const next = 'Start this node again, and it joins that cluster with its blocks';
  throw new MustRejoin(`the store was restored or recovered on ${successor.address}. ${next}`);
}

/**
 * Two nodes that were restored and started out of each other's reach have begun two clusters. Both
 * may have taken writes, so only an operator can choose between them.
 */
function reportSecondCluster(
  { record, logger }: SuccessionContext,
  others: readonly Member[],
): void {
  const { cluster } = record();
  if (cluster === undefined) return;
  const founder = others.find(
    (other) =>
      other.succession === undefined &&
      !lineageOf(other.cluster).includes(cluster.id) &&
      !lineageOf(cluster).includes(other.cluster.id),
  );
  if (founder === undefined) return;
  const what = `the store was also restored on ${founder.address}, which runs as a second cluster`;
  const next =
    'Stop the nodes of one of the two, run `restore --from` with a backup on each, and start ' +
    'them beside the other. They keep their metadata under other names';
  logger.log('error', `${what}. ${next}`);
}

/** The nodes that reply, and belong to this store in any of its clusters. */
async function askOthers(context: SuccessionContext): Promise<Member[]> {
  const { seeds } = context;
  const { id, address, cluster, succession } = context.record();
  if (cluster === undefined) return [];
  const all = [...cluster.om, ...cluster.scm, ...(succession?.addresses ?? []), ...seeds];
  const others = await describeAll(
    context,
    all.filter((other) => other !== address),
  );
  return others.filter((other) => other.id !== id && isSameStore(other.cluster, cluster));
}

export function isSameStore(a: ClusterDescription | undefined, b: ClusterDescription): boolean {
  return a !== undefined && lineageOf(a).some((id) => lineageOf(b).includes(id));
}

/**
 * A node that has run follows only a descendant of its cluster. One that was restored and has not
 * run follows any restored cluster that is not among its own ancestors.
 */
function successorOf({ cluster, succession }: NodeRecord, others: readonly Member[]) {
  if (cluster === undefined) return undefined;
  return others.find(({ cluster: { id, formerIds = [] }, succession: unsettled }) => {
    if (unsettled !== undefined || formerIds.length === 0) return false;
    return succession ? !lineageOf(cluster).includes(id) : formerIds.includes(cluster.id);
  });
}

/** Of two nodes with the same last index, the lower id counts as later. */
function hasLaterMetadata(other: Member, lastIndex: number, id: string): boolean {
  const theirs = other.succession?.lastIndex ?? -1;
  return theirs > lastIndex || (theirs === lastIndex && other.id < id);
}

async function follow(context: SuccessionContext, { address, cluster }: Member): Promise<void> {
  context.logger.log('warn', `the store was restored or recovered on ${address}: joining it`);
  await context.save(following(context.record(), cluster));
}
