/** One node with one drive, or the floor, beside MinIO, each on eight cores of the model. */
import { requireDisk } from '../disk.js';
import type { SettingsOptions } from '../settings/options.js';
import type { SettingsPart } from '../settings/part.js';
import { type KontikiSetup, withKontiki } from '../store/kontiki-cluster.js';
import type { Timing } from '../store/loop.js';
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
import { requireFreeSpace, retry } from '../store/workspace.js';
import { BIG_MACHINE } from './library-model.js';
import { busiestText, percent } from './report.js';
import { idleMachines, type Machine, SlowCores, threadsOf } from './slow-cores.js';
import { type Contestant, SHARE, TURNS, takeTurns } from './turns.js';

export const CORES = 8;
/** MinIO has nothing to compile. */
const MINIO_WARM_SECONDS = 5;
/** Each of the floor's processes compiles its own code. */
const FLOOR_WARM_SECONDS = 15;
/** Long enough for the gateway threads to double once by themselves. */
const STARTING_SECONDS = 5;
/** Four doublings give eight threads. */
const STARTING_ROUNDS = 4;
const TURN_SECONDS = 4;
export const SPACE_BYTES = 25e9;

/** V8 compiles in each gateway thread, which takes `warmSeconds` of the two real cores. */
const SIZES = [
  { title: '4 KiB', bytes: 4 << 10, inFlight: 128, warmSeconds: { put: 60, get: 50 } },
  { title: '256 KiB', bytes: 256 << 10, inFlight: 64, warmSeconds: { put: 40, get: 35 } },
  { title: '8 MiB', bytes: 8 << 20, inFlight: 16, warmSeconds: { put: 25, get: 25 } },
] as const;

type Name = 'Kontiki' | 'MinIO' | 'the floor';

interface System extends Contestant {
  readonly name: Name;
  readonly load: S3Load;
  /** The number of keys that the latest warm-up with PUTs has written. */
  keys: number;
}

type Workload = (system: System, phase: string, seconds: number) => Promise<Timing>;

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

async function systemOf(name: Name, { s3, processes, directory }: S3Service): Promise<System> {
  const load = new S3Load(s3);
  await retry(START_TIMEOUT_MS, () => load.createBucket());
  return { name, load, directory, machines: await idleMachines(processes, CORES), keys: 0 };
}

/** Returns the number of its requests. */
async function warmUp(system: System, run: Workload, own: number, scale: number): Promise<number> {
  const { name, machines, load } = system;
  load.keepConnections(false);
  if (name === 'Kontiki') {
    await startThreads(machines, (seconds) => run(system, 'start', seconds * scale));
  }
  // A turn is too short for a node to even out new connections among its threads.
  load.keepConnections(true);
  const seconds = { Kontiki: own, MinIO: MINIO_WARM_SECONDS, 'the floor': FLOOR_WARM_SECONDS };
  return (await run(system, 'warm', seconds[name] * scale)).taskSeconds.length;
}

/** The cells of one row, after its title. MinIO is the second system, if it runs. */
async function compare(systems: readonly System[], run: Workload, scale: number) {
  const seconds = TURN_SECONDS * scale;
  {
    // A warm-up at full speed leaves several times as much deferred work as a slow load does.
    const machines = systems.flatMap((system) => system.machines);
    using _slow = new SlowCores(SHARE, machines);
    await Promise.all(systems.map((system) => run(system, 'settle', seconds)));
  }
  const turns = await takeTurns(systems, (system, phase) => run(system, phase, seconds));
  // A median would leave out the turns in which a system flushes or compacts.
  const [own, minio] = turns.map((all) => all.reduce((sum, { rate }) => sum + rate, 0) / TURNS);
  const idle = Math.min(...turns.flat().map((turn) => turn.idle));
  const threads = busiestText(turns[0]?.at(-1)?.machines[0]);
  return [figure(own), figure(minio), figure(quotient(own, minio)), threads, percent(idle)];
}

/** Adds each row to `rows` when it is measured. GETs go round all keys of the PUTs' warm-up. */
async function measure(systems: readonly System[], scale: number, rows: string[][]): Promise<void> {
  for (const { title, bytes, inFlight, warmSeconds } of SIZES) {
    const put: Workload = ({ load }, phase, seconds) =>
      load.put(`${phase}-${bytes}`, { inFlight, seconds }, bytes);
    const get: Workload = ({ load, keys }, _phase, seconds) =>
      load.get(`warm-${bytes}`, keys, { inFlight, seconds }, undefined, bytes);
    step(`PUT of ${title}`);
    for (const system of systems) system.keys = await warmUp(system, put, warmSeconds.put, scale);
    rows.push([`PUT of ${title}, ${inFlight} in flight`, ...(await compare(systems, put, scale))]);
    step(`GET of ${title}`);
    for (const system of systems) await warmUp(system, get, warmSeconds.get, scale);
    rows.push([`GET of ${title}`, ...(await compare(systems, get, scale))]);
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
  name: Exclude<Name, 'MinIO'>,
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
    const rows: string[][] = [];
    const besideMinio = async (node: S3Service): Promise<void> => {
      const own = await systemOf(name, node);
      if (!options.hasOthers) return await measure([own], options.scale, rows);
      const use = async (minio: S3Service) =>
        await measure([own, await systemOf('MinIO', minio)], options.scale, rows);
      await withMinio(storeOptions(options), use, 1, [`GOMAXPROCS=${CORES}`]);
    };
    await failures.attempt(name, () => start(options, besideMinio));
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
