/** What must hold once the cluster has had time to repair itself. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type FsckReport, isStoreError } from 'kontiki-objectstore';
import { sizeOf } from './contents.js';
import type { Endpoint } from './endpoints.js';
import type { History } from './history.js';
import { BUCKET, WAIT_MS } from './settings.js';
import { NODES, namesIn, type TestBed } from './test-bed.js';

export interface Waiting {
  readonly signal: AbortSignal;
  onWaiting(why: string): void;
}

const POLL_MS = 500;

/** Polls until `complaint` has none. Otherwise rejects with the last one. */
async function until(
  what: string,
  { signal, onWaiting }: Waiting,
  complaint: () => Promise<unknown>,
): Promise<void> {
  const deadlineMs = performance.now() + WAIT_MS;
  for (;;) {
    const last = await complaint().catch((error) => {
      if (isStoreError(error, 'Unavailable')) return error.message;
      throw error;
    });
    if (last === undefined) return;
    const why = `${what}: ${JSON.stringify(last).slice(0, 3000)}`;
    if (performance.now() > deadlineMs) throw new Error(`not within ${WAIT_MS} ms: ${why}`);
    onWaiting(`waiting for ${why}`);
    await sleep(POLL_MS, undefined, { signal });
  }
}

async function complaintOfStatus({ store }: TestBed): Promise<unknown> {
  const { findings, storage, om, scm } = await store.admin.status();
  if (findings.length > 0) return findings;
  if (om?.members.length !== 3 || scm?.members.length !== 3) return { om, scm };
  return storage?.pipelines.find(({ members }) => members.length < 3);
}

/** Waits until the SCM counts three replicas of everything. It cannot know of recent damage. */
export function untilReplicated(bed: TestBed, waiting: Waiting): Promise<void> {
  return until('three replicas', waiting, () => complaintOfStatus(bed));
}

/** Waits until no request can fail any more for a gateway thread that was killed. */
export function untilThreadsStay({ threadKills }: TestBed, waiting: Waiting): Promise<void> {
  return until('the exit of a killed thread', waiting, async () =>
    NODES.find((node) => threadKills.wasKilling(node, performance.now())),
  );
}

/** Waits until every block, and every write from now on, has three intact replicas. */
export async function untilRepaired(bed: TestBed, waiting: Waiting): Promise<FsckReport> {
  let report: FsckReport | undefined;
  await until('three intact replicas', waiting, async () => {
    const complaint = await complaintOfStatus(bed);
    if (complaint !== undefined) return complaint;
    report = await bed.store.admin.fsck();
    return report.isHealthy && report.replicas === 3 ? undefined : report;
  });
  return report as FsckReport;
}

/** Reads every key that was ever written, and compares the listing. Returns the keys that exist. */
export async function readEverything(bed: TestBed, history: History): Promise<string[]> {
  const { endpoints } = bed;
  const keys = [...history.keys];
  const found: string[] = [];
  await Promise.all(
    endpoints.map(async (endpoint: Endpoint) => {
      for (let key = keys.pop(); key !== undefined; key = keys.pop()) {
        const value = await history.get(endpoint, key);
        if (typeof value === 'string') found.push(`${key} ${sizeOf(value)}`);
      }
    }),
  );
  const listed = new Map<string, string>();
  for await (const entry of bed.store.list(BUCKET)) {
    if (!entry.isPrefix) listed.set(`${entry.key} ${entry.size}`, entry.key);
  }
  const differences = [
    ...found.filter((one) => !listed.has(one)).map((one) => `${one} is not listed`),
    ...[...listed.keys()].filter((one) => !found.includes(one)).map((one) => `${one} was not read`),
  ];
  if (differences.length > 0) throw new Error(`the listing differs: ${differences.join(', ')}`);
  return [...listed.values()];
}

/** After all keys were deleted: waits until nothing is pending, and the disks are empty. */
export function untilEmpty(bed: TestBed, waiting: Waiting): Promise<void> {
  return until('empty disks', waiting, async () => {
    await bed.gateways[0]?.abortUploads();
    const { om, storage, findings } = await bed.store.admin.status();
    if (om === undefined || storage === undefined || findings.length > 0) return findings;
    const { keys, usedBytes, openKeys, leases, multipartUploads, pendingDeletions } = om;
    if (keys + usedBytes + openKeys + leases + multipartUploads + pendingDeletions > 0) return om;
    const { containers, pipelines } = storage;
    if (storage.pendingDeletions > 0 || containers.total > containers.open) {
      const { items } = await bed.store.admin.cluster.scm.call('listContainers', { limit: 20 });
      return { ...storage, items };
    }
    for (const node of NODES) {
      const files = bed.dataFiles(node);
      if (files.length > 0) return files;
      const directories = namesIn(join(bed.diskOf(node), 'containers'));
      if (directories.length > containers.total) return { node: node + 1, directories, containers };
      const logs = namesIn(join(bed.process(node).directory, 'datanode', 'raft'));
      const stale = logs.filter((name) => pipelines.every(({ id }) => id !== name));
      if (stale.length > 0) return { node: node + 1, logsOfClosedPipelines: stale };
    }
    const report = await bed.store.admin.fsck();
    return report.isHealthy && report.blocks + report.pendingBlocks === 0 ? undefined : report;
  });
}
