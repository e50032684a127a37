/**
 * What a node gains if its OM leaves the main thread. A second process with the OM and the SCM
 * stands for that thread, and the two processes share the eight cores of the model.
 */
import { requireDisk } from '../disk.js';
import type { SettingsPart } from '../settings/part.js';
import type { Timing } from '../store/loop.js';
import { figure, median, printTable, quotient, step } from '../store/markdown.js';
import { S3Load } from '../store/s3-load.js';
import { type S3Service, START_TIMEOUT_MS } from '../store/s3-servers.js';
import { requireFreeSpace, retry } from '../store/workspace.js';
import { percent } from './report.js';
import { idleMachines } from './slow-cores.js';
import { CORES, SPACE_BYTES, withNode } from './store.js';
import { type Contestant, TURNS, takeTurns } from './turns.js';

/** The OM's main thread, and its helpers for files and for V8. */
const OM_CORES = 1.5;
/** Fixed, so that both variants have the same gateway threads, and no I/O threads. */
const SETTINGS = ['s3.threads=6', 's3.minThreads=6', 'datanode.portThreads=0'];
const SIZES = [
  { title: '4 KiB', bytes: 4 << 10, inFlight: 128, warmSeconds: 35 },
  { title: '256 KiB', bytes: 256 << 10, inFlight: 64, warmSeconds: 15 },
] as const;
const TURN_SECONDS = 8;

interface Variant extends Contestant {
  readonly load: S3Load;
  /** The number of keys that the latest warm-up with PUTs has written. */
  keys: number;
}

type Workload = (variant: Variant, phase: string, seconds: number) => Promise<Timing>;

async function variantOf({ s3, processes, directory }: S3Service): Promise<Variant> {
  const load = new S3Load(s3);
  await retry(START_TIMEOUT_MS, () => load.createBucket());
  const cores = processes.length === 1 ? [CORES] : [CORES - OM_CORES, OM_CORES];
  const idle = await idleMachines(processes, CORES);
  const machines = idle.map((machine, at) => ({ ...machine, cores: cores[at] as number }));
  return { load, machines, directory, keys: 0 };
}

/** The cells of one row: each variant's median rate and main threads, and the ratio. */
async function compare(variants: readonly Variant[], run: Workload, scale: number) {
  const turns = await takeTurns(variants, (one, phase) => run(one, phase, TURN_SECONDS * scale));
  const [one, two] = turns.map((own) => median(own.map(({ rate }) => rate)));
  const mainThreads = turns.map((own) =>
    (own.at(-1)?.machines ?? [])
      .map((threads) => percent(threads.find(({ name }) => name === 'main')?.busy ?? 0))
      .join(' and '),
  );
  const idle = Math.min(...turns.flat().map((turn) => turn.idle));
  return [figure(one), figure(two), figure(quotient(two, one)), ...mainThreads, percent(idle)];
}

async function measure(nodes: readonly S3Service[], scale: number): Promise<void> {
  const variants = await Promise.all(nodes.map(variantOf));
  const rows: string[][] = [];
  for (const { title, bytes, inFlight, warmSeconds } of SIZES) {
    const put: Workload = ({ load }, phase, seconds) =>
      load.put(`${phase}-${bytes}`, { inFlight, seconds }, bytes);
    const get: Workload = ({ load, keys }, _phase, seconds) =>
      load.get(`warm-${bytes}`, keys, { inFlight, seconds }, undefined, bytes);
    step(`PUT of ${title}`);
    for (const variant of variants) {
      variant.keys = (await put(variant, 'warm', warmSeconds * scale)).taskSeconds.length;
    }
    rows.push([`PUT of ${title}`, ...(await compare(variants, put, scale))]);
    step(`GET of ${title}`);
    for (const variant of variants) await get(variant, 'warm', warmSeconds * scale);
    rows.push([`GET of ${title}`, ...(await compare(variants, get, scale))]);
  }
  printTable(
    `One drive and eight cores, as the median of ${TURNS} turns:`,
    [
      ...['requests a second', 'one process', 'the OM in a second', 'ratio'],
      ...['main thread of one', 'main threads of two', 'real cores idle'],
    ],
    rows,
  );
}

export const omProcess: SettingsPart = {
  help: 'one node of the object store, beside one whose OM has a process of its own',
  prepare(options) {
    requireDisk(options.disk, '--disk');
    requireFreeSpace(options.disk, 2 * SPACE_BYTES * options.scale);
  },
  async run(options, failures) {
    const apart = { settings: SETTINGS, roles: ['s3,datanode', 'om,scm'] };
    const beside = (whole: S3Service) =>
      withNode(options, (split) => measure([whole, split], options.scale), apart);
    await failures.attempt('the OM in a process of its own', () =>
      withNode(options, beside, { settings: SETTINGS }),
    );
  },
};
