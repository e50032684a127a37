/** `s3`: rates and CPU time beside MinIO, and rates beside SeaweedFS and Garage. */
import { type KontikiSetup, withKontiki } from './kontiki-cluster.js';
import type { Failures } from './markdown.js';
import type { StoreOptions, TableName } from './options.js';
import { runBalance } from './s3-balance.js';
import { type CpuLine, printCpu } from './s3-cpu.js';
import { type S3Row, s3RowsOf } from './s3-rows.js';
import { withFloor, withGarage, withMinio, withSeaweedFs } from './s3-servers.js';
import { type Contender, printRates, printUsageOf, runS3Table, type System } from './s3-table.js';

const CODED = { redundancy: 'rs-2-1', disks: 3 };
/** Exactly one, since a thread that starts during a row would add the work of its compiler. */
const ONE_THREAD = ['s3.minThreads=1', 's3.threads=1'];

const kontiki = (name: string, rows: readonly S3Row[], setup: KontikiSetup = {}): System => ({
  id: 'kontiki',
  name,
  rows,
  start: (options, use) => withKontiki(options, { ...setup, hasMasterKey: true }, use),
});

const threaded = (rows: readonly S3Row[], setup: KontikiSetup = {}): System => ({
  ...kontiki('Kontiki with a thread', rows, { ...setup, settings: ONE_THREAD }),
  awaitsCompiler: true,
});

const minio = (rows: readonly S3Row[], drives = 1): System => ({
  id: 'minio',
  name: 'MinIO',
  rows,
  start: (options, use) => withMinio(options, use, drives),
});

/** The floor serves only whole objects without encryption, so it gets only those rows. */
const floor = (rows: readonly S3Row[]): System => ({
  id: 'floor',
  name: 'the floor',
  rows: rows.filter(({ name }) => /^(put|get|latency|stream)/.test(name)),
  start: withFloor,
});

const totalOf = (all: readonly Contender[], system: System, { name }: S3Row) =>
  all.find((one) => one.system === system)?.totals.get(name);

/** The tables of one run. The lines about CPU time of all of them are printed together. */
class S3Run {
  readonly cpuLines: CpuLine[] = [];
  readonly contenders: Contender[] = [];
  readonly #options: StoreOptions;
  readonly #failures: Failures;
  readonly #rows: readonly S3Row[];

  constructor(options: StoreOptions, failures: Failures) {
    this.#options = options;
    this.#failures = failures;
    this.#rows = s3RowsOf(options);
  }

  /** MinIO's turns count for both tables, `rates` and `cpu`. */
  async oneNode(): Promise<void> {
    const rated = this.#rowsFor('rates', ({ isRated }) => isRated);
    const metered = this.#rowsFor('cpu', ({ targets }) => targets?.plain !== undefined);
    const { drives } = this.#options;
    const setup = drives > 1 ? { disks: drives } : {};
    const own = kontiki('Kontiki', rated, setup);
    const forced = threaded(metered, setup);
    const other = minio([...rated, ...metered], drives);
    const systems = [own, forced, other, floor(rated)];
    const all = await this.#measure('one node', 1, Math.min(drives, 2), systems);
    const each = drives > 1 ? `${drives} drives` : 'one drive';
    const heading = `One node at its defaults, beside MinIO, each with ${each}. Both fsync.`;
    printRates(
      heading,
      rated,
      all.filter(({ system }) => system !== forced),
    );
    for (const row of metered) {
      const [ownTotal, otherTotal] = [forced, other].map((one) => totalOf(all, one, row));
      const target = row.targets?.plain;
      this.cpuLines.push({ title: row.subject, own: ownTotal, other: otherTotal, target });
    }
  }

  async coded(): Promise<void> {
    const rows = this.#rowsFor('coded', ({ targets }) => targets?.coded !== undefined);
    const forced = threaded(rows, CODED);
    const other = minio(rows, CODED.disks);
    const all = await this.#measure('three disks', 1, 2, [forced, other]);
    printRates('One node with rs-2-1 on three disks, beside MinIO with three drives.', rows, all);
    for (const row of rows) {
      const [ownTotal, otherTotal] = [forced, other].map((one) => totalOf(all, one, row));
      const title = `${row.subject} with \`rs-2-1\``;
      this.cpuLines.push({ title, own: ownTotal, other: otherTotal, target: row.targets?.coded });
    }
  }

  async follower(): Promise<void> {
    const rows = this.#rowsFor('follower', ({ targets }) => targets?.follower !== undefined);
    const forced = threaded(rows);
    const all = await this.#measure('a follower', 3, 3, [forced]);
    for (const row of rows) {
      const total = totalOf(all, forced, row);
      if (total === undefined) continue;
      const { bytes, requests } = total;
      const others = total.servers.slice(1);
      const busiest = others.toSorted((a, b) => b.mainThreadSeconds - a.mainThreadSeconds);
      this.cpuLines.push(
        {
          title: `${row.subject}, three nodes: the one that gets it`,
          own: { bytes, requests, servers: total.servers.slice(0, 1) },
        },
        {
          title: `${row.subject}, three nodes: a follower`,
          own: { bytes, requests, servers: busiest.slice(0, 1) },
          target: row.targets?.follower,
        },
      );
    }
  }

  async cluster(): Promise<void> {
    const rows = this.#rowsFor('cluster', ({ isRated, usesSdk }) => isRated && !usesSdk);
    const all = await this.#measure('three nodes', 3, 3, [
      kontiki('Kontiki', rows),
      { id: 'seaweedfs', name: 'SeaweedFS', rows, start: withSeaweedFs },
      { id: 'garage', name: 'Garage', rows, start: withGarage },
    ]);
    const heading =
      'Three nodes with three copies. Kontiki fsyncs; the others, at their defaults, do not.';
    printRates(heading, rows, all);
  }

  #rowsFor(table: TableName, has: (row: S3Row) => boolean): S3Row[] {
    return this.#options.tables.includes(table) ? this.#rows.filter(has) : [];
  }

  async #measure(name: string, nodes: number, copies: number, systems: readonly System[]) {
    const options = { ...this.#options, replicas: nodes, datanodes: nodes };
    const table = { name, systems, rows: this.#rows, copies };
    const all = await runS3Table(table, options, this.#failures);
    this.contenders.push(...all);
    return all;
  }
}

export async function runS3(options: StoreOptions, failures: Failures): Promise<void> {
  const run = new S3Run(options, failures);
  await run.oneNode();
  await run.coded();
  await run.follower();
  await run.cluster();
  printCpu(run.cpuLines);
  if (options.tables.includes('balance') && options.systems.includes('kontiki')) {
    await failures.attempt('balance', () => runBalance(options));
  }
  printUsageOf(run.contenders);
}
