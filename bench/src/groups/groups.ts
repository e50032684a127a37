import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TlsOptions } from 'kontiki';
import { createCertificateAuthority, findFreePorts } from 'kontiki/testing';
import { Member } from './member.js';
import type { Request, ServerSetup } from './messages.js';
import type { GroupsOptions } from './options.js';
import {
  type GroupsReport,
  type MemberFigures,
  makeGroupsReport,
  type StartFigures,
} from './report.js';

const NAMES = ['n0', 'n1', 'n2'] as const;
const POLL_MS = 100;
const LEADERS_TIMEOUT_MS = 300_000;
/** Time for the work that follows the elections to finish. */
const SETTLE_MS = 5_000;

/** Ratis' timeouts of 150 and 300 ms are for few groups: 2 to 3 s suit many. */
const PROPERTIES = {
  'raft.server.rpc.timeout.min': '2s',
  'raft.server.rpc.timeout.max': '3s',
};

interface Cluster {
  readonly setups: readonly ServerSetup[];
  readonly nodeOptions: readonly string[];
}

/** Measures three servers with many groups: start, idling, a write to each, stop and restart. */
export async function measureGroups(options: GroupsOptions): Promise<GroupsReport> {
  const parent = mkdtempSync(join(options.directory ?? tmpdir(), 'kontiki-groups-'));
  try {
    const empty = await measureEmpty(await createLayout(options, join(parent, 'empty'), 0));
    const cluster = await createLayout(options, join(parent, 'full'), options.groups);
    step(`starting three servers with ${options.groups} groups`);
    const first = await startAndElect(cluster, options.groups);
    try {
      step(
        `all groups have leaders after ${(first.figures.leadersMs / 1000).toFixed(1)} s; watching`,
      );
      const idle = await watchIdle(first.members, options.seconds);
      step('writing to each group');
      const writesMs = await writeEverywhere(first.members, options.groups);
      const stopMs = await timed(() => stopAll(first.members));
      step(`stopped after ${(stopMs / 1000).toFixed(1)} s; starting again`);
      const second = await startAndElect(cluster, options.groups);
      const restopMs = await timed(() => stopAll(second.members));
      return makeGroupsReport(options, {
        empty,
        idle,
        start: first.figures,
        writesMs,
        stopMs,
        restart: second.figures,
        restopMs,
      });
    } finally {
      for (const member of first.members) member.kill();
    }
  } finally {
    rmSync(parent, { recursive: true, force: true });
  }
}

function step(text: string): void {
  console.log(`groups: ${text}`);
}

async function timed(action: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await action();
  return performance.now() - start;
}

async function createLayout(
  options: GroupsOptions,
  home: string,
  groups: number,
): Promise<Cluster> {
  const ports = await findFreePorts(NAMES.length);
  const peers = Object.fromEntries(NAMES.map((id, i) => [id, `127.0.0.1:${ports[i]}`]));
  const groupUuids = Array.from({ length: groups }, () => randomUUID());
  const ca = options.tls ? createCertificateAuthority('kontiki bench') : undefined;
  const tlsOf = (commonName: string): TlsOptions | undefined => {
    if (ca === undefined) return undefined;
    const issued = ca.issue({
      commonName,
      dnsNames: ['localhost'],
      ipAddresses: ['127.0.0.1'],
    });
    return {
      trustCertificates: ca.certificatePem,
      certificateChain: issued.certificatePem,
      privateKey: issued.keyPem,
      mutual: true,
    };
  };
  const properties = { ...PROPERTIES, ...options.properties };
  const setups = NAMES.map((id) => ({
    id,
    peers,
    groupUuids,
    storageDirectory: join(home, id),
    tls: tlsOf(id),
    properties,
  }));
  return { setups, nodeOptions: options.nodeOptions };
}

function startAll({ setups, nodeOptions }: Cluster): Promise<Member[]> {
  return Promise.all(setups.map((setup) => Member.start(setup, nodeOptions)));
}

async function stopAll(members: readonly Member[]): Promise<void> {
  await Promise.all(members.map((member) => member.stop()));
}

/** Memory of servers without groups. */
async function measureEmpty(cluster: Cluster): Promise<MemberFigures[]> {
  step('measuring three servers without groups');
  const members = await startAll(cluster);
  await sleep(SETTLE_MS / 5);
  const figures = await watchIdle(members, 2);
  await stopAll(members);
  return figures;
}

async function startAndElect(
  cluster: Cluster,
  groups: number,
): Promise<{ readonly members: readonly Member[]; readonly figures: StartFigures }> {
  const start = performance.now();
  const members = await startAll(cluster);
  const servedMs = performance.now() - start;
  const servedCpuSeconds = cpuSecondsOf(members);
  for (;;) {
    const statuses = await Promise.all(members.map((member) => member.ask('status')));
    const leaders = statuses.reduce((sum, { leads }) => sum + leads, 0);
    if (leaders >= groups && statuses.every(({ led }) => led === groups)) break;
    if (performance.now() - start > LEADERS_TIMEOUT_MS) {
      throw new Error(`${leaders} of ${groups} groups have leaders`);
    }
    await sleep(POLL_MS);
  }
  const leadersMs = performance.now() - start;
  const leadersCpuSeconds = cpuSecondsOf(members);
  return { members, figures: { servedMs, servedCpuSeconds, leadersMs, leadersCpuSeconds } };
}

/** What the servers used since they started. */
function cpuSecondsOf(members: readonly Member[]): number {
  return members.reduce((sum, { usage }) => sum + (usage?.cpuSeconds ?? 0), 0);
}

/** What the servers use while they are idle. */
async function watchIdle(members: readonly Member[], seconds: number): Promise<MemberFigures[]> {
  await sleep(SETTLE_MS);
  const before = await Promise.all(members.map((member) => member.ask('collect')));
  const usages = members.map((member) => member.usage);
  const start = performance.now();
  await sleep(seconds * 1000);
  const elapsedSeconds = (performance.now() - start) / 1000;
  const usagesAfter = members.map((member) => member.usage);
  const after = await Promise.all(members.map((member) => member.ask('collect')));
  return members.map((member, i) => ({
    cpuShare: ((usagesAfter[i]?.cpuSeconds ?? 0) - (usages[i]?.cpuSeconds ?? 0)) / elapsedSeconds,
    memoryBytes: member.usage?.memoryBytes ?? 0,
    heapBytes: after[i]?.heapBytes ?? 0,
    appendsPerSecond:
      ((after[i]?.appendsSent ?? 0) - (before[i]?.appendsSent ?? 0)) / elapsedSeconds,
    appendStreams: after[i]?.appendStreams ?? 0,
    leads: after[i]?.leads ?? 0,
    ...member.counts,
  }));
}

/**
 * One write to each group by its leader, until all servers have applied all of them. A leader that
 * steps down meanwhile leaves the write to the next one.
 */
async function writeEverywhere(members: readonly Member[], groups: number): Promise<number> {
  const start = performance.now();
  let request: Request = 'write';
  for (;;) {
    const statuses = await Promise.all(members.map((member) => member.ask(request)));
    const written = new Set(statuses.flatMap((status) => status.written));
    if (written.size === groups) request = 'applied';
    if (request === 'applied' && statuses.every(({ applied }) => applied === groups)) break;
    if (performance.now() - start > LEADERS_TIMEOUT_MS) {
      const reason = statuses.map(({ lastRejection }) => lastRejection).join(', ');
      throw new Error(`${written.size} of ${groups} groups accepted a write: ${reason}`);
    }
    await sleep(POLL_MS);
  }
  return performance.now() - start;
}
