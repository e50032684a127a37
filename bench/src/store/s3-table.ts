/**
 * Compares S3 servers. The systems of a table run at the same time and take each load in turn, so
 * that a change in the machine's speed hits all alike.
 */
import { type Failures, figure, printTable, quotient } from './markdown.js';
import { metered, type ProcessTime, printUsage, type RoleUsage, type UsageRow } from './meter.js';
import type { StoreOptions, SystemName } from './options.js';
import { type CpuSample, cpuCells, cpuHead } from './s3-cpu.js';
import { S3Load } from './s3-load.js';
import type { Clients, S3Row, Sample } from './s3-rows.js';
import { SdkLoad } from './s3-sdk-load.js';
import { type S3Service, START_TIMEOUT_MS, type withGarage } from './s3-servers.js';
import { diskUse, flushPageCache, requireFreeSpace, retry } from './workspace.js';

export interface System {
  readonly id: SystemName;
  readonly name: string;
  readonly start: typeof withGarage;
}

export interface S3Table {
  readonly name: string;
  readonly heading: string;
  readonly systems: readonly System[];
  readonly rows: readonly S3Row[];
  /** The most times that a system stores each byte. */
  readonly copies: number;
}

/** The measurements of a row, after its warm-up. */
const TURNS = 4;
/** The first row. Up to its end all objects have 4 KiB, and show the use of the disk. */
const DISK_ROW = 'puts';

/** The turns of one row on one system, added up. */
class Total implements CpuSample {
  servers: readonly ProcessTime[] = [];
  seconds = 0;
  bytes = 0;
  taskSeconds: readonly number[] = [];
  readonly usage = new Map<string, RoleUsage>();

  get requests(): number {
    return this.taskSeconds.length;
  }

  add(sample: Sample & Pick<UsageRow, 'usage'>, servers: readonly ProcessTime[]): void {
    this.servers = servers.map(({ cpuSeconds, mainThreadSeconds }, n) => ({
      cpuSeconds: cpuSeconds + (this.servers[n]?.cpuSeconds ?? 0),
      mainThreadSeconds: mainThreadSeconds + (this.servers[n]?.mainThreadSeconds ?? 0),
    }));
    this.seconds += sample.seconds;
    this.bytes += sample.bytes ?? 0;
    this.taskSeconds = this.taskSeconds.concat(sample.taskSeconds);
    for (const [role, used] of sample.usage) {
      const { cpuSeconds = 0, peakBytes = 0 } = this.usage.get(role) ?? {};
      this.usage.set(role, {
        cpuSeconds: cpuSeconds + used.cpuSeconds,
        peakBytes: Math.max(peakBytes, used.peakBytes),
      });
    }
  }
}

/** A running system, and its figures as far as it got. */
class Contender {
  readonly system: System;
  readonly totals = new Map<string, Total>();
  kibibytesPerObject: number | undefined;
  readonly clients: Clients;
  readonly service: S3Service;
  #prefixes = 0;
  #emptyBytes = 0;
  #requests = 0;

  constructor(system: System, service: S3Service, sdk: SdkLoad) {
    this.system = system;
    this.service = service;
    this.clients = { lean: new S3Load(service.s3), sdk };
  }

  /** Also lets the compilers of the server and the client do their first work. */
  async warmUp(seconds: number): Promise<void> {
    const { lean, sdk } = this.clients;
    await retry(START_TIMEOUT_MS, () => lean.createBucket());
    // A cluster can take a bucket before all its nodes take data.
    await retry(START_TIMEOUT_MS, () => lean.put('first', { inFlight: 16, count: 64 }));
    this.#emptyBytes = diskUse(this.service.directory);
    const many = await lean.put('warm', { inFlight: 32, seconds });
    const few = await sdk.put('warm-sdk', 4096, { inFlight: 8, seconds });
    this.#requests = many.taskSeconds.length + few.taskSeconds.length;
  }

  measureDisk(): void {
    const addedBytes = diskUse(this.service.directory) - this.#emptyBytes;
    this.kibibytesPerObject = quotient(addedBytes / 1024, this.#requests);
  }

  async takeTurn(row: S3Row, seconds: number, isWarmUp: boolean): Promise<void> {
    const { directory, processes } = this.service;
    const prefix = `${row.name}.${this.#prefixes++}`;
    const sample = await metered([...processes, { role: 'client', pid: process.pid }], () =>
      row.run(this.clients, prefix, seconds),
    );
    flushPageCache(directory);
    this.#requests += sample.taskSeconds.length;
    if (isWarmUp) return;
    const total = this.totals.get(row.name) ?? new Total();
    this.totals.set(row.name, total);
    total.add(sample, sample.times.slice(0, processes.length));
  }
}

async function measure(
  row: S3Row,
  contenders: readonly Contender[],
  { seconds, warmTurns }: StoreOptions,
): Promise<void> {
  for (const one of contenders) {
    await row.prepare?.(one.clients);
    for (let turn = 0; turn < warmTurns; turn++) await one.takeTurn(row, seconds / 4, true);
  }
  for (let turn = 0; turn < TURNS; turn++) {
    // The client is still getting faster, which would favor the system that always comes last.
    const inOrder = turn % 2 === 0 ? contenders.toReversed() : contenders;
    for (const one of inOrder) await one.takeTurn(row, seconds / 2 / TURNS, false);
  }
  if (row.name === DISK_ROW) for (const one of contenders) one.measureDisk();
}

/** Starts the systems one after the other, and runs `action` while all are up. */
async function withAll(
  [system, ...rest]: readonly System[],
  options: StoreOptions,
  started: Contender[],
  action: () => Promise<void>,
): Promise<void> {
  if (system === undefined) return await action();
  await system.start(options, async (service) => {
    using sdk = new SdkLoad(service.s3);
    const contender = new Contender(system, service, sdk);
    started.push(contender);
    await contender.warmUp(options.seconds / 2);
    await withAll(rest, options, started, action);
  });
}

function printFigures(heading: string, rows: readonly S3Row[], all: readonly Contender[]): void {
  const own = all.find(({ system }) => system.id === 'kontiki');
  const others = all.filter((one) => one !== own);
  const line = (title: string, of: (one: Contender) => number | undefined): string[] => [
    title,
    ...all.map((one) => figure(of(one))),
    ...others.map((other) => figure(quotient(own && of(own), of(other)))),
  ];
  const lines = rows.flatMap((row) => {
    const figureOf = (one: Contender | undefined, name = row.name) => {
      const total = one?.totals.get(name);
      return total && row.figureOf(total);
    };
    const found = [line(row.title, figureOf)];
    if (row.plain !== undefined) {
      const share = (one: Contender) => quotient(figureOf(one), figureOf(one, row.plain));
      found.push(line('divided by the same without', share));
    } else if (row.name === DISK_ROW) {
      found.push(line('disk per object, all nodes, KiB', (one) => one.kibibytesPerObject));
    }
    return found;
  });
  const head = [
    ...all.map(({ system }) => system.name),
    ...others.map(({ system }) => `Kontiki / ${system.name}`),
  ];
  printTable(
    `${heading} Parts and ranges have 16 MiB, with 4 in flight.`,
    ['S3 workload', ...head],
    lines,
  );
}

function printCpu(rows: readonly S3Row[], all: readonly Contender[]): void {
  const own = all.find(({ system }) => system.id === 'kontiki');
  if (own === undefined) return;
  const others = all.filter((one) => one !== own);
  const lines = rows.flatMap(({ name }) => {
    const total = own.totals.get(name);
    const theirs = others.map(({ totals }) => totals.get(name));
    return total === undefined ? [] : [[name, ...cpuCells(total, theirs)]];
  });
  const names = others.map(({ system }) => system.name);
  printTable(
    'CPU time of the servers. The ceiling is the rate at which the busiest main thread would ' +
      'have no time left, however many cores there are. It is calculated, not measured.',
    ['row', ...cpuHead(names, own.service.processes.length > 1)],
    lines,
  );
}

function usageRowsOf(rows: readonly S3Row[], all: readonly Contender[]): UsageRow[] {
  return rows.flatMap((row) =>
    all.flatMap(({ system, totals }): UsageRow[] => {
      const total = totals.get(row.name);
      if (total === undefined) return [];
      const { usage, bytes, taskSeconds } = total;
      const of = bytes > 0 ? 'bytes' : 'requests';
      return [
        { name: `${row.name}: ${system.name}`, usage, amount: bytes || taskSeconds.length, of },
      ];
    }),
  );
}

export async function runS3Table(
  { name, heading, systems: all, rows, copies }: S3Table,
  options: StoreOptions,
  failures: Failures,
): Promise<void> {
  const systems = all.filter(({ id }) => options.systems.includes(id));
  if (rows.length === 0 || systems.length === 0) return;
  const contenders: Contender[] = [];
  await failures.attempt(name, () => {
    const uploads = 2 * (TURNS + options.warmTurns) * systems.length;
    requireFreeSpace(options.directory, uploads * copies * options.multipartBytes);
    return withAll(systems, options, contenders, async () => {
      for (const row of rows) {
        await failures.attempt(row.name, () => measure(row, contenders, options));
      }
    });
  });
  printFigures(heading, rows, contenders);
  printCpu(rows, contenders);
  printUsage(usageRowsOf(rows, contenders));
}
