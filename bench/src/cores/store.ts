/** One node with one drive, or the floor, beside MinIO, each on eight cores of the model. */
import { requireDisk } from '../disk.js';
import type { SettingsOptions } from '../settings/options.js';
import type { SettingsPart } from '../settings/part.js';
import { type KontikiSetup, withKontiki } from '../store/kontiki-cluster.js';
import { perSecond, type Timing } from '../store/loop.js';
import { figure, printTable, quotient, step } from '../store/markdown.js';
import { parseStoreOptions } from '../store/options.js';
import { S3Load } from '../store/s3-load.js';
import {
  installS3Servers,
  type S3Service,
  START_TIMEOUT_MS,
  withFloor,
  withMinio,
} from '../store/s3-servers.js';
import { flushPageCache, requireFreeSpace, retry } from '../store/workspace.js';
import { BIG_MACHINE } from './library-model.js';
import { busiestText, percent } from './report.js';
import { idleMachines, type Machine, type ModelUsage, SlowCores, threadsOf } from './slow-cores.js';

export const CORES = 8;
export const SHARE = 0.1;
/** MinIO has nothing to compile. */
const MINIO_WARM_SECONDS = 5;
/** Each of the floor's processes compiles its own code. */
const FLOOR_WARM_SECONDS = 15;
/** Long enough for the gateway threads to double once by themselves. */
const STARTING_SECONDS = 5;
/** Four doublings give eight threads. */
const STARTING_ROUNDS = 4;
const SECONDS = 10;
export const SPACE_BYTES = 25e9;

/** V8 compiles in each gateway thread, which takes `warmSeconds` of the two real cores. */
const SIZES = [
  { title: '4 KiB', bytes: 4 << 10, inFlight: 128, warmSeconds: 60 },
  { title: '256 KiB', bytes: 256 << 10, inFlight: 64, warmSeconds: 40 },
  { title: '8 MiB', bytes: 8 << 20, inFlight: 16, warmSeconds: 25 },
] as const;

type Figures = Map<string, ModelUsage & { readonly rate: number }>;

const storeOptions = ({ disk }: SettingsOptions) =>
  parseStoreOptions(['--directory', disk, '--replicas', '1']);

/**
 * Loads the slow node until it starts no further thread. A thread that began only during the
 * measurement would run code that V8 has not compiled yet.
 */
async function startThreads(
  machines: readonly Machine[],
  run: (seconds: number) => Promise<unknown>,
): Promise<void> {
  const count = (): number => machines.flatMap(({ pid }) => threadsOf(`${pid}`)).length;
  for (let round = 0; round < STARTING_ROUNDS; round++) {
    const before = count();
    {
      using _slow = new SlowCores(SHARE, machines);
      await run(STARTING_SECONDS);
    }
    if (count() <= before) return;
    // The new threads load their code at full speed.
    await run(2);
  }
}

/** Adds the rows of one system to `figures`. GETs go round all keys of the PUTs' warm-up. */
async function measure(
  name: 'Kontiki' | 'MinIO' | 'the floor',
  { s3, processes, directory }: S3Service,
  scale: number,
  figures: Figures,
): Promise<void> {
  const load = new S3Load(s3);
  await retry(START_TIMEOUT_MS, () => load.createBucket());
  const machines = await idleMachines(processes, CORES);
  /** Returns the number of requests in the warm-up. */
  const row = async (
    title: string,
    warmSeconds: number,
    run: (phase: string, seconds: number) => Promise<Timing>,
  ) => {
    step(`${name}: ${title}`);
    if (name === 'Kontiki')
      await startThreads(machines, (seconds) => run('start', seconds * scale));
    const seconds = {
      Kontiki: warmSeconds,
      MinIO: MINIO_WARM_SECONDS,
      'the floor': FLOOR_WARM_SECONDS,
    };
    const warm = await run('warm', seconds[name] * scale);
    flushPageCache(directory);
    using model = new SlowCores(SHARE, machines);
    const finish = model.measure();
    const rate = perSecond(await run('slow', SECONDS * scale));
    figures.set(title, { ...finish(), rate });
    return warm.taskSeconds.length;
  };
  for (const { title, bytes, inFlight, warmSeconds } of SIZES) {
    const keys = await row(
      `PUT of ${title}, ${inFlight} in flight`,
      warmSeconds,
      (phase, seconds) => load.put(`${phase}-${bytes}`, { inFlight, seconds }, bytes),
    );
    await row(`GET of ${title}`, warmSeconds, (_phase, seconds) =>
      load.get(`warm-${bytes}`, keys, { inFlight, seconds }, undefined, bytes),
    );
  }
}

export function withNode(
  options: SettingsOptions,
  use: (node: S3Service) => Promise<void>,
  setup: KontikiSetup = {},
): Promise<void> {
  const env = {
    ...{ KONTIKI_TEST_CORES: `${CORES}`, KONTIKI_TEST_S3_THREADS: '0' },
    NODE_OPTIONS: `--require ${JSON.stringify(BIG_MACHINE)}`,
  };
  return withKontiki(storeOptions(options), { ...setup, env }, use);
}

const partOf = (
  name: 'Kontiki' | 'the floor',
  help: string,
  start: typeof withNode,
): SettingsPart => ({
  help,
  needsNamespace: ({ hasOthers }) => hasOthers || name === 'the floor',
  prepare(options) {
    requireDisk(options.disk, '--disk');
    requireFreeSpace(options.disk, SPACE_BYTES * options.scale);
    if (options.hasOthers) installS3Servers(storeOptions(options));
  },
  async run(options, failures) {
    const [own, other]: [Figures, Figures] = [new Map(), new Map()];
    await failures.attempt(name, () =>
      start(options, (node) => measure(name, node, options.scale, own)),
    );
    if (options.hasOthers) {
      const use = (node: S3Service) => measure('MinIO', node, options.scale, other);
      await failures.attempt('MinIO', () =>
        withMinio(storeOptions(options), use, 1, [`GOMAXPROCS=${CORES}`]),
      );
    }
    const rows = [...own].map(([title, { rate, machines, idle }]) => {
      const minio = other.get(title);
      return [
        ...[title, figure(rate), figure(minio?.rate), figure(quotient(rate, minio?.rate))],
        ...[busiestText(machines[0]), percent(Math.min(idle, minio?.idle ?? 1))],
      ];
    });
    printTable(
      'One node with one drive and eight cores, at its defaults:',
      ['requests a second', name, 'MinIO', 'ratio', `${name}'s busiest threads`, 'real cores idle'],
      rows,
    );
  },
});

export const store = partOf(
  'Kontiki',
  'PUTs and GETs of one node of the object store, beside MinIO',
  withNode,
);

export const floor = partOf(
  'the floor',
  'the same for a bare Node server with one process for each core',
  (options, use) => withFloor(storeOptions(options), use, CORES),
);
