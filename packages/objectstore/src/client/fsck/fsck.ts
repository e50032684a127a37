/** Compares the blocks that the OM accounts for with those that the datanodes hold. */

import { allFinished } from '../../common/tasks.js';
import { sleep } from '../../common/time.js';
import type { BlockId, NodeRef } from '../../model/blocks.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import {
  type Cluster,
  type Examination,
  examine,
  type FsckOptions,
  type FsckPosition,
  type FsckProblem,
  firstPosition,
  type StoreScope,
} from './fsck-container.js';
import { type Loss, type LostBlocks, type LostKey, lostKeys } from './lost-keys.js';
import { OpenLogs } from './open-logs.js';

export type { FsckOptions, FsckProblem } from './fsck-container.js';

/** What `fsck` has examined, and what it has found. */
export interface FsckReport {
  /** Names the format of this report and its version. */
  readonly schema: 'kontiki.objectstore.fsck/1';
  /** Whether no problem of any kind was found, not even a leaked block. */
  readonly isHealthy: boolean;
  /** The cluster's replica count. */
  readonly replicas: number;
  /** The containers that were examined, with those that the SCM has no record of. */
  readonly containers: number;
  /** The blocks that keys and parts use. */
  readonly blocks: number;
  /** The size of `blocks`, without further replicas or parity. */
  readonly bytes: number;
  /** Blocks on datanodes whose upload or deletion is in progress. They are no problem. */
  readonly pendingBlocks: number;
  /** How many problems there are of each kind. */
  readonly counts: Readonly<Record<FsckProblem['kind'], number>>;
  /** The first 1,000 problems. */
  readonly problems: readonly FsckProblem[];
  /** The versions of keys that have a lost block. */
  readonly lostKeyCount: number;
  /** The first 100,000 of them. */
  readonly lostKeys: readonly LostKey[];
  /** The first 100,000 versions whose loss a repair has recorded, if any. They are no problem. */
  readonly recordedLosses?: readonly LostKey[];
}

const MAX_PROBLEMS = 1000;
const MAX_LOST_KEYS = 100_000;
const MAX_LEAKED_BLOCKS = 1_000_000;
/** Without the reads of blocks, a check mostly waits for replies. */
const QUICK_CONTAINERS_AT_ONCE = 4;
const REVIEW_POLL_MS = 250;
const REVIEW_TIMEOUT_MS = 300_000;

/**
 * Examines every container, while the cluster may be in use. Its memory grows with the blocks of
 * a few containers, and with the lost and leaked blocks of all.
 */
export async function fsck(cluster: Cluster, options: StoreScope): Promise<FsckReport> {
  const trustsTotals = options.verify === false && options.without === undefined;
  const { report, lost, recorded } = await examineStore(cluster, { ...options, trustsTotals });
  const keys = { lostKeyCount: 0, lostKeys: [] as LostKey[] };
  for await (const [key] of lost.size === 0 ? [] : lostKeys(cluster.om, lost, options.signal)) {
    if (keys.lostKeyCount++ < MAX_LOST_KEYS) keys.lostKeys.push(key);
  }
  if (recorded.size === 0) return { ...report, ...keys };
  const recordedLosses: LostKey[] = [];
  for await (const [key] of lostKeys(cluster.om, recorded, options.signal)) {
    if (recordedLosses.push(key) >= MAX_LOST_KEYS) break;
  }
  return { ...report, ...keys, recordedLosses };
}

export interface StoreExamination {
  readonly report: Omit<FsckReport, 'lostKeyCount' | 'lostKeys'>;
  readonly lost: LostBlocks;
  /** The blocks whose loss is recorded. */
  readonly recorded: LostBlocks;
  /** The first million leaked blocks, and their size in one replica. */
  readonly leaked: readonly BlockId[];
  readonly leakedBytes: number;
}

export async function examineStore(
  cluster: Cluster,
  options: StoreScope,
): Promise<StoreExamination> {
  const { signal, onProgress, position = firstPosition() } = options;
  const { replicas, containers } = await cluster.scm.call('getStatus', {}, { signal });
  const unknown = await unknownContainers(cluster, signal);
  const counts = { lost: 0, underReplicated: 0, corrupt: 0, leaked: 0, unreachable: 0 };
  const totals = { ...position.totals };
  const problems: FsckProblem[] = [];
  const lost = new Map<number, Map<number, Loss>>();
  const recorded = new Map<number, Map<number, Loss>>();
  const leaked: BlockId[] = [];
  let leakedBytes = 0;
  const logs = new OpenLogs(cluster, signal);
  const beforeRepeat = async (containerId: number, first: Examination): Promise<void> => {
    await untilReviewed(cluster, signal);
    if (first.problems.some(({ kind }) => kind === 'lost')) await logs.untilApplied(containerId);
  };
  const scope = { ...options, unknown, beforeRepeat };
  const examined = sideBySide(
    containersFrom(cluster, position, unknown.keys()),
    options.verify === false ? QUICK_CONTAINERS_AT_ONCE : 1,
    async (id) => [id, await examineTwice(cluster, id, replicas, scope)] as const,
  );
  for await (const [containerId, found] of examined) {
    for (const { kind } of found.problems) counts[kind]++;
    problems.push(...found.problems.slice(0, MAX_PROBLEMS - problems.length));
    const idsOf = (wanted: FsckProblem['kind']): Set<number> =>
      new Set(found.problems.flatMap(({ kind, localId = 0 }) => (kind === wanted ? localId : [])));
    if (idsOf('lost').size > 0) lost.set(containerId, lossesAmong(found.problems));
    if (found.recorded.size > 0) {
      recorded.set(containerId, new Map([...found.recorded].map((localId) => [localId, {}])));
    }
    for (const localId of leaked.length < MAX_LEAKED_BLOCKS ? idsOf('leaked') : []) {
      leaked.push({ containerId, localId });
      leakedBytes += found.lengths.get(localId) ?? 0;
    }
    addTo(totals, found);
    advance(position, containerId, found);
    onProgress?.(totals.containers, Math.max(totals.containers, containers.total + unknown.size));
  }
  const schema = 'kontiki.objectstore.fsck/1' as const;
  const isHealthy = problems.length === 0;
  const report = { schema, isHealthy, replicas, ...totals, counts, problems };
  return { report, lost, recorded, leaked, leakedBytes };
}

function lossesAmong(problems: readonly FsckProblem[]): Map<number, Loss> {
  const lost = problems.filter(({ kind }) => kind === 'lost');
  return new Map(
    lost.map(({ localId = 0, readError }) => [localId, readError ? { readError } : {}]),
  );
}

function addTo(totals: FsckPosition['totals'], found: Examination): void {
  totals.containers++;
  totals.blocks += found.blocks;
  totals.bytes += found.bytes;
  totals.pendingBlocks += found.pendingBlocks;
}

function advance(position: FsckPosition, containerId: number, found: Examination): void {
  position.after = Math.max(position.after, containerId);
  position.again.delete(containerId);
  if (found.problems.length + found.recorded.size > 0) position.again.add(containerId);
  else addTo(position.totals, found);
}

/** Yields the results in the order of the ids. No work goes on after a failure. */
async function* sideBySide<Result>(
  ids: AsyncIterable<number>,
  count: number,
  work: (id: number) => Promise<Result>,
): AsyncGenerator<Result> {
  const batch: number[] = [];
  const finish = async (): Promise<Result[]> => {
    const running = batch.splice(0).map(work);
    await allFinished(running);
    return await Promise.all(running);
  };
  for await (const id of ids) if (batch.push(id) === count) yield* await finish();
  yield* await finish();
}

/**
 * A new leader of the SCM knows no replica until the nodes have reported, so every block would seem
 * lost. This waits until it has reviewed all containers.
 */
async function untilReviewed(
  { scm, runtime }: Cluster,
  signal: AbortSignal | undefined,
): Promise<void> {
  const deadlineMs = runtime.clock.nowMs() + REVIEW_TIMEOUT_MS;
  for (;;) {
    const { fewestReplicas, pendingAudits } = await scm.call('getStatus', {}, { signal });
    // Release 0.1.0 reports neither field, so there is nothing to wait for.
    if (fewestReplicas !== undefined || pendingAudits === undefined) return;
    if (runtime.clock.nowMs() > deadlineMs) {
      const what = 'the SCM is still collecting the reports of its datanodes';
      throw new StoreError('Unavailable', `${what}. Run \`fsck\` again when \`status\` shows them`);
    }
    await sleep(runtime, REVIEW_POLL_MS, signal);
  }
}

/** The containers that the SCM has no record of, with the running nodes that hold them. */
export async function unknownContainers(
  { scm }: Cluster,
  signal: AbortSignal | undefined,
): Promise<Map<number, NodeRef[]>> {
  const unknown = new Map<number, NodeRef[]>();
  const { nodes } = await scm.call('getStatus', {}, { signal });
  try {
    for (const { id: nodeId } of nodes.filter(({ health }) => health === 'healthy')) {
      const { node, containerIds } = await scm.call('listUnknown', { nodeId }, { signal });
      for (const id of containerIds) unknown.set(id, [...(unknown.get(id) ?? []), node]);
    }
  } catch (error) {
    // Release 0.1.0 cannot list them, and `status` names the nodes that run it.
    if (!isStoreError(error, 'NotSupported')) throw error;
  }
  return unknown;
}

/** Yields in order what is left of the containers that the SCM or the OM knows, and of `others`. */
async function* containersFrom(
  cluster: Cluster,
  { after, again }: FsckPosition,
  others: Iterable<number>,
): AsyncGenerator<number> {
  yield* [...again].sort((a, b) => a - b);
  const left = [...others].filter((id) => id > after).sort((a, b) => b - a);
  for (let id = after; ; ) {
    id = Math.min((await nextContainer(cluster, id)) ?? Infinity, left.at(-1) ?? Infinity);
    if (id === Infinity) return;
    if (id === left.at(-1)) left.pop();
    yield id;
  }
}

/** The blocks of keys that are in the index of no running replica of a container. */
export async function countLostBlocks(
  cluster: Cluster,
  containerId: number,
  signal: AbortSignal,
): Promise<number> {
  const { problems } = await examineTwice(cluster, containerId, 1, { verify: false, signal });
  const lostBlocks = problems.filter(({ kind }) => kind === 'lost').length;
  const unreachable = problems.find(({ kind }) => kind === 'unreachable');
  if (lostBlocks > 0 && unreachable) throw new StoreError('Unavailable', unreachable.detail);
  return lostBlocks;
}

/**
 * The blocks that none of these nodes can read, by local id. A new leader of the SCM knows no
 * replica until the nodes have reported, so only their own replies prove that a block is lost.
 */
export async function lostOnAll(
  cluster: Cluster,
  containerId: number,
  options: FsckOptions & { readonly nodes: readonly NodeRef[] },
): Promise<Map<number, Loss>> {
  const { problems } = await examineTwice(cluster, containerId, 1, options);
  const unreachable = problems.find(({ kind }) => kind === 'unreachable');
  if (unreachable !== undefined) throw new StoreError('Unavailable', unreachable.detail);
  return lossesAmong(problems);
}

/**
 * Reports only the problems that two examinations both find. One that a write, a deletion or a move
 * in progress has caused is gone by the second.
 */
async function examineTwice(...args: Parameters<typeof examine>): Promise<Examination> {
  const first = await examine(...args);
  if (first.problems.length === 0) return first;
  await args[3].beforeRepeat?.(args[1], first);
  const earlier = new Set(first.problems.map(identityOf));
  const found = await examine(...args);
  const problems = found.problems.filter((problem) => earlier.has(identityOf(problem)));
  return { ...found, problems };
}

/** A block that one examination finds lost, and for which the other gets no reply, is a problem. */
const identityOf = ({ kind, localId, node }: FsckProblem): string =>
  `${kind === 'unreachable' ? 'lost' : kind} ${localId} ${node}`;

/** The next container that the SCM or the OM knows. */
async function nextContainer({ om, scm }: Cluster, previous: number): Promise<number | undefined> {
  const after = { containerId: previous, localId: Number.MAX_SAFE_INTEGER };
  const pages = await Promise.all([
    scm.call('listContainers', { after: previous, limit: 1 }),
    om.call('listBlocks', { ...(previous > 0 && { after }), limit: 1 }),
  ]);
  const ids = pages.flatMap(({ items }) => items.map(({ containerId }) => containerId));
  return ids.length === 0 ? undefined : Math.min(...ids);
}
