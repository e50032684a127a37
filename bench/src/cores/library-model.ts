/** One leader of twelve groups with large entries, on the model of many cores. */
import { join } from 'node:path';
import { Cluster } from '../compare/cluster.js';
import type { LoadClient, Phase, PhaseFigures } from '../compare/load-client.js';
import type { ClusterSetup, System } from '../compare/system.js';
import { SYSTEMS } from '../compare/systems.js';
import { REPOSITORY } from '../machine.js';
import type { SettingsOptions } from '../settings/options.js';
import { type Machine, type ModelUsage, SlowCores } from './slow-cores.js';

/** The leader, then the followers. */
const CORES = [10, 5, 5];
const SHARE = 0.08;
/**
 * With these two sizes, a cluster of each system fits into 24 GiB. The heap is five times the
 * values that a server of Ratis caches. A Kontiki server still rotates through 384 MB of files.
 */
const JAVA_HEAP_MEGABYTES = 2048;
const ROTATED_FILES = 2;
export const BIG_MACHINE = join(REPOSITORY, 'test/big-machine.cjs');
export const WRITES = { kind: 'write', inFlight: 8, sizeBytes: 1_000_000 } as const;

export interface Variant {
  readonly title: string;
  readonly system: 'kontiki' | 'ratis';
  /** Settings for Kontiki's servers. Without any, the window has its default too. */
  readonly properties?: Readonly<Record<string, string>>;
  readonly valueFiles?: ClusterSetup['valueFiles'];
}

export type ModelFigures = PhaseFigures & ModelUsage;

/** A system whose servers believe that they have the cores of the model. */
export function onManyCores(system: System): System {
  return {
    ...system,
    server: (layout, peer) => {
      const cores = CORES[layout.peers.indexOf(peer)];
      const { command, arguments: rest } = system.server(layout, peer);
      return system.name === 'ratis'
        ? { command, arguments: [`-XX:ActiveProcessorCount=${cores}`, ...rest] }
        : {
            command: 'env',
            arguments: [`KONTIKI_TEST_CORES=${cores}`, command, '--require', BIG_MACHINE, ...rest],
          };
    },
  };
}

/** Runs `action` on fresh servers with Ratis' Java client, then checks what the servers hold. */
export function withVariant<T>(
  { system, properties = {}, valueFiles = {} }: Variant,
  { tmpfs }: SettingsOptions,
  action: (cluster: Cluster, client: LoadClient) => Promise<T>,
): Promise<T> {
  const setup: ClusterSetup = {
    ...{ groups: 12, parentDirectory: tmpfs, largeValues: true },
    tuning: { nodeOptions: [], properties, hasDefaultWindow: true },
    valueFiles: { rotatedFiles: ROTATED_FILES, ...valueFiles },
    javaHeapMegabytes: JAVA_HEAP_MEGABYTES,
  };
  return Cluster.run(onManyCores(SYSTEMS[system]), setup, async (cluster) => {
    const client = await cluster.connect(SYSTEMS.ratis);
    const result = await action(cluster, client);
    await client.check();
    return result;
  });
}

export const machinesOf = ({ serverPids }: Cluster): Machine[] =>
  serverPids.map((pid, at) => ({ pid, cores: CORES[at] as number }));

/** Several clusters divide the share of one, so that the real cores keep their idle time. */
export function slowDown(...clusters: readonly (readonly Machine[])[]): SlowCores {
  return new SlowCores(SHARE / clusters.length, clusters.flat());
}

/** Runs a phase on slowed servers. */
export async function loadOn(
  model: SlowCores,
  client: LoadClient,
  phase: Phase,
): Promise<ModelFigures> {
  let finish = model.measure();
  let usage: ModelUsage | undefined;
  const figures = await client.load(
    phase,
    () => {
      finish = model.measure();
    },
    () => {
      usage = finish();
    },
  );
  return { ...figures, ...(usage ?? finish()) };
}
