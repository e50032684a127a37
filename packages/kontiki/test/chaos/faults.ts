import { setTimeout as sleep } from 'node:timers/promises';
import type { SeededRandom } from '#src/common/seeded-random.js';
import type { RaftPeerId } from '#src/protocol/ids.js';
import type { ProcessCluster } from '#src/testing/process/index.js';
import type { Drive } from '../drives/drive.js';
import type { FaultyDisks } from './faulty-disk.js';
import type { FaultyNetwork } from './proxy.js';

/** The means of injecting faults. Disks are absent if the system does not support them. */
export interface FaultTools {
  readonly cluster: ProcessCluster;
  readonly network: FaultyNetwork;
  readonly random: SeededRandom;
  readonly disks: FaultyDisks | undefined;
  readonly smallDisks: ReadonlyMap<RaftPeerId, Drive>;
  /** Allows a server to exit by itself until it is restarted. */
  expectEnd(id: RaftPeerId): void;
}

/** Injects a fault, waits, and ends it. */
export type Fault = (tools: FaultTools, server: RaftPeerId, durationMs: number) => Promise<void>;

async function whileDisturbed(durationMs: number, ...ends: (() => void)[]): Promise<void> {
  await sleep(durationMs);
  for (const end of ends) end();
}

/** Network faults, which may overlap with other faults. */
export const NETWORK_FAULTS: Readonly<Record<string, Fault>> = {
  'slow links': ({ network, random }, server, durationMs) =>
    whileDisturbed(durationMs, network.disturb({ to: server, delayMs: random.between(5, 300) })),
  'connections reset': async ({ network }, server) => network.reset({ to: server }),
  'all connections reset': async ({ network }) => network.reset(),
  'requests lost': ({ network }, server, durationMs) =>
    whileDisturbed(durationMs, network.disturb({ to: server, drops: 'requests' })),
  'replies lost': ({ network }, server, durationMs) =>
    whileDisturbed(durationMs, network.disturb({ to: server, drops: 'replies' })),
  /** The server receives messages, but its own are dropped. */
  'server mute': ({ network }, server, durationMs) =>
    whileDisturbed(durationMs, network.disturb({ from: server, drops: 'requests' })),
  'server isolated': ({ network }, server, durationMs) =>
    whileDisturbed(
      durationMs,
      network.disturb({ from: server, drops: 'both' }),
      network.disturb({ to: server, drops: 'both' }),
    ),
};

/** Filters for running servers: one whose disk failed may have exited in the meantime. */
function running({ cluster }: FaultTools, servers: readonly RaftPeerId[]): RaftPeerId[] {
  return servers.filter((id) => cluster.isRunning(id));
}

async function kill(tools: FaultTools, servers: readonly RaftPeerId[]): Promise<void> {
  await Promise.all(running(tools, servers).map((id) => tools.cluster.killServer(id)));
}

/** Kills the leader or a non-leader, preferring `server` if it has that role. */
function killByRole(isLeader: boolean): Fault {
  return async (tools, server, durationMs) => {
    const leader = (await tools.cluster.leader())?.id ?? server;
    const others = tools.cluster.peers.map(({ id }) => id).filter((id) => id !== leader);
    const follower = server === leader ? (tools.random.pick(others) ?? server) : server;
    await kill(tools, [isLeader ? leader : follower]);
    await sleep(durationMs / 2);
  };
}

/** Faults of processes and disks: one at a time. */
export const SERVER_FAULTS: Readonly<Record<string, Fault>> = {
  'leader killed': killByRole(true),
  'follower killed': killByRole(false),
  'all killed': (tools) => {
    return kill(
      tools,
      tools.cluster.peers.map(({ id }) => id),
    );
  },
  frozen: async (tools, server, durationMs) => {
    const { cluster } = tools;
    for (const id of running(tools, [server])) cluster.freezeServer(id);
    await sleep(durationMs);
    if (cluster.isRunning(server)) cluster.thawServer(server);
  },
  'syncs fail': (tools, server, durationMs) => failingDisk(tools, server, 'sync', durationMs),
  'writes fail': (tools, server, durationMs) => failingDisk(tools, server, 'write', durationMs),
  'disk full': async ({ expectEnd, smallDisks }, server, durationMs) => {
    expectEnd(server);
    const disk = smallDisks.get(server);
    disk?.fill();
    await sleep(durationMs);
    disk?.free();
  },
};

async function failingDisk(
  { disks, expectEnd }: FaultTools,
  server: RaftPeerId,
  what: 'sync' | 'write',
  durationMs: number,
): Promise<void> {
  expectEnd(server);
  disks?.fail(server, what, 1);
  await sleep(durationMs);
  disks?.fail(server, what, 0);
}

/** The faults that these tools can inject. */
export function possibleServerFaults({ disks, smallDisks }: FaultTools): string[] {
  return Object.keys(SERVER_FAULTS).filter((name) => {
    if (name === 'disk full') return smallDisks.size > 0;
    return !name.endsWith('fail') || disks !== undefined;
  });
}
