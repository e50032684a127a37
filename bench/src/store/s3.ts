/** `s3`: one load against Kontiki, SeaweedFS and Garage in turn, sent to the first node. */
import { setTimeout as sleep } from 'node:timers/promises';
import { withKontiki } from './kontiki-cluster.js';
import { perSecond, type Timing } from './loop.js';
import {
  extreme,
  type Failures,
  figure,
  median,
  printTable,
  quotient,
  step,
  verdict,
} from './markdown.js';
import { metered, printUsage, type UsageRow } from './meter.js';
import type { StoreOptions } from './options.js';
import { PART_BYTES, PARTS_IN_FLIGHT, S3Load } from './s3-load.js';
import { type S3Service, START_TIMEOUT_MS, withGarage, withSeaweedFs } from './s3-servers.js';
import { diskUse, flushPageCache, requireFreeSpace, retry } from './workspace.js';

const SYSTEMS = {
  kontiki: ['Kontiki', (options, action) => withKontiki(options, {}, action)],
  seaweedfs: ['SeaweedFS', withSeaweedFs],
  garage: ['Garage', withGarage],
} as const satisfies Record<string, readonly [string, typeof withGarage]>;

type Row = 'put' | 'latency' | 'get' | 'list' | 'multipart' | 'ranges' | 'disk';

/** The figures of one system, as far as it got. */
class S3Run {
  readonly figures: Partial<Record<Row, number | undefined>> = {};
  readonly usage: UsageRow[] = [];
  readonly name: string;
  readonly #options: StoreOptions;

  constructor(name: string, options: StoreOptions) {
    this.name = name;
    this.#options = options;
  }

  async measure(service: S3Service): Promise<void> {
    const load = new S3Load(service.s3);
    await retry(START_TIMEOUT_MS, () => load.createBucket());
    // A cluster can take a bucket before all its nodes take data.
    await retry(START_TIMEOUT_MS, () => load.put('first', { inFlight: 16, count: 64 }));
    await this.#small(service, load);
    await this.#large(service, load);
  }

  async #small(service: S3Service, load: S3Load): Promise<void> {
    const { inFlight, seconds, listedKeys } = this.#options;
    const { figures } = this;
    const timed = { inFlight, seconds };
    const short = { inFlight, seconds: seconds / 2 };
    const run = (what: string, action: () => Promise<Timing>) => this.#run(service, what, action);
    const emptyBytes = diskUse(service.directory);
    const puts = [await load.put('listed', { inFlight, count: listedKeys })];
    puts.push(await load.put('warm', timed));
    const put = await run('4 KiB PUT', () => load.put('many', timed));
    figures.put = perSecond(put);
    const lone = await run('lone 4 KiB PUT', () => load.put('lone', { ...short, inFlight: 1 }));
    figures.latency = quotient(median(lone.taskSeconds), 1e-3);
    await load.get('listed', listedKeys, short);
    figures.get = perSecond(await run('4 KiB GET', () => load.get('listed', listedKeys, short)));
    await load.list('listed', listedKeys, { inFlight: 1, seconds: seconds / 8 });
    const list = () => load.list('listed', listedKeys, { ...short, inFlight: 1 });
    figures.list = perSecond(await run(`listing of ${listedKeys} keys`, list)) * listedKeys;
    await sleep(seconds * 250);
    const objects = [...puts, put, lone].reduce((sum, one) => sum + one.taskSeconds.length, 0);
    figures.disk = (diskUse(service.directory) - emptyBytes) / 1024 / objects;
  }

  async #large(service: S3Service, load: S3Load): Promise<void> {
    const { multipartBytes: size, seconds } = this.#options;
    await load.putMultipart('warm-up', Math.min(size, 8 * PART_BYTES));
    const put = async () => ({ ...(await load.putMultipart('large', size)), bytes: size });
    this.figures.multipart = size / 1e6 / (await this.#run(service, 'multipart PUT', put)).seconds;
    const get = (share: number) =>
      load.getRanges('large', size, { inFlight: PARTS_IN_FLIGHT, seconds: seconds * share });
    await get(1 / 4);
    const read = await this.#run(service, 'ranged GET', () => get(1 / 2));
    this.figures.ranges = read.bytes / 1e6 / read.seconds;
  }

  async #run<T extends Timing & { bytes?: number }>(
    { processes, directory }: S3Service,
    what: string,
    action: () => Promise<T>,
  ): Promise<T> {
    const name = `${what}: ${this.name}`;
    step(name);
    flushPageCache(directory);
    const result = await metered([...processes, { role: 'client', pid: process.pid }], action);
    const { usage, bytes, taskSeconds } = result;
    const of = bytes === undefined ? 'requests' : 'bytes';
    this.usage.push({ name, usage, amount: bytes ?? taskSeconds.length, of });
    return result;
  }
}

function printFigures(runs: readonly S3Run[], { inFlight, multipartBytes }: StoreOptions): void {
  const own = runs.find(({ name }) => name === 'Kontiki');
  const others = runs.filter((run) => run !== own);
  const rows: [Row, string, 'at least' | 'at most', number][] = [
    ['put', `4 KiB PUT/s, ${inFlight} in flight`, 'at least', 3],
    ['latency', '4 KiB PUT, one in flight, median ms', 'at most', 1],
    ['get', `4 KiB GET/s, ${inFlight} in flight`, 'at least', 1.5],
    ['list', 'listed keys/s', 'at least', 1],
    ['multipart', `multipart PUT of ${figure(multipartBytes / 1e6, 'MB')}, MB/s`, 'at least', 1.5],
    ['ranges', 'ranged GET, MB/s', 'at least', 1],
    ['disk', 'disk per 4 KiB object, all nodes, KiB', 'at most', 14],
  ];
  printTable(
    'Kontiki fsyncs; the others, at their defaults, do not. Parts and ranges have 16 MiB, four ' +
      'in flight. Targets are ratios to the better of the others; that for disk is in KiB.',
    ['S3 workload', ...runs.map(({ name }) => name), 'ratio', 'target', 'met'],
    rows.map(([row, what, bound, target]) => {
      const theirs = others.map(({ figures }) => figures[row]);
      const value = own?.figures[row];
      const ratio = quotient(value, extreme(bound === 'at least' ? 'max' : 'min', theirs));
      const cells = runs.map(({ figures }) => figure(figures[row]));
      const judged = row === 'disk' ? value : ratio;
      return [what, ...cells, figure(ratio), ...verdict(judged, bound, target)];
    }),
  );
}

export async function runS3(options: StoreOptions, failures: Failures): Promise<void> {
  const runs: S3Run[] = [];
  for (const system of options.systems) {
    if (system === 'ozone') continue;
    const [name, withSystem] = SYSTEMS[system];
    const run = new S3Run(name, options);
    runs.push(run);
    await failures.attempt(`a cluster of ${name}`, () => {
      requireFreeSpace(options.directory, 4 * options.multipartBytes);
      return withSystem(options, (service) => run.measure(service));
    });
  }
  printFigures(runs, options);
  printUsage(runs.flatMap(({ usage }) => usage));
}
