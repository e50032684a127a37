/**
 * Compares S3 servers. The systems of a table run at the same time and take each load in turn, so
 * that a change in the machine's speed hits all alike.
 */
import { type Failures, figure, printTable, quotient } from './markdown.js';
import {
  addUsage,
  metered,
  type ProcessTime,
  printUsage,
  type RoleUsage,
  type UsageRow,
} from './meter.js';
import type { StoreOptions, SystemName } from './options.js';
import { type CpuSample, percentOf } from './s3-cpu.js';
import { S3Load } from './s3-load.js';
import type { Clients, S3Row, Sample } from './s3-rows.js';
import { SdkLoad } from './s3-sdk-load.js';
import { type S3Service, START_TIMEOUT_MS, type withGarage } from './s3-servers.js';
import { diskUse, flushPageCache, requireFreeSpace, retry } from './workspace.js';

export interface System {
  readonly id: SystemName;
  readonly name: string;
  /** Those that it takes part in. */
  readonly rows: readonly S3Row[];
  /** The warm-up of each row goes on until V8 has little left to compile. */
  readonly awaitsCompiler?: boolean;
  readonly start: typeof withGarage;
}

export interface S3Table {
  readonly name: string;
  readonly systems: readonly System[];
  /** In the order in which they run. */
  readonly rows: readonly S3Row[];
  /** The most times that a system stores each byte. */
  readonly copies: number;
}

/** The measurements of a row, after its warm-up. */
const TURNS = 4;
/** V8's helper threads also collect garbage, so they may never fall below this share. */
const WARM_PERCENT = 5;
/** The first row. Up to its end all objects have 4 KiB, and show the use of the disk. */
const DISK_ROW = 'puts';

type Turn = Sample & Pick<UsageRow, 'usage'> & Pick<CpuSample, 'servers'>;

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

  add(turn: Turn): void {
    this.servers = turn.servers.map((used, n) => ({
      cpuSeconds: used.cpuSeconds + (this.servers[n]?.cpuSeconds ?? 0),
      mainThreadSeconds: used.mainThreadSeconds + (this.servers[n]?.mainThreadSeconds ?? 0),
      helperSeconds: used.helperSeconds + (this.servers[n]?.helperSeconds ?? 0),
    }));
    this.seconds += turn.seconds;
    this.bytes += turn.bytes ?? 0;
    this.taskSeconds = this.taskSeconds.concat(turn.taskSeconds);
    for (const [role, used] of turn.usage) {
      this.usage.set(role, addUsage(this.usage.get(role), used));
    }
  }
}

/** A running system, and its figures as far as it got. */
export class Contender {
  readonly table: string;
  readonly system: System;
  readonly totals = new Map<string, Total>();
  kibibytesPerObject: number | undefined;
  readonly #clients: Clients;
  readonly #service: S3Service;
  #prefixes = 0;
  #emptyBytes = 0;
  #requests = 0;

  constructor(table: string, system: System, service: S3Service, sdk: SdkLoad) {
    this.table = table;
    this.system = system;
    this.#service = service;
    const stored = new Set<string>();
    const once: Clients['once'] = async (name, store) => {
      if (!stored.has(name)) await store();
      stored.add(name);
    };
    this.#clients = { lean: new S3Load(service.s3), sdk, once };
  }

  /** Also lets the compilers of the server and the client do their first work. */
  async begin(seconds: number): Promise<void> {
    const { lean, sdk } = this.#clients;
    await retry(START_TIMEOUT_MS, () => lean.createBucket());
    // A cluster can take a bucket before all its nodes take data.
    await retry(START_TIMEOUT_MS, () => lean.put('first', { inFlight: 16, count: 64 }));
    this.#emptyBytes = diskUse(this.#service.directory);
    this.#requests = (await lean.put('warm', { inFlight: 32, seconds })).taskSeconds.length;
    if (!this.system.rows.some(({ usesSdk }) => usesSdk)) return;
    const { taskSeconds } = await sdk.put('warm-sdk', 4096, { inFlight: 8, seconds });
    this.#requests += taskSeconds.length;
  }

  async warmUp(row: S3Row, seconds: number, mostTurns: number): Promise<void> {
    await row.prepare?.(this.#clients);
    for (let turn = 0; turn < (this.system.awaitsCompiler ? mostTurns : 1); turn++) {
      const { servers } = await this.#takeTurn(row, seconds);
      if (turn > 0 && (percentOf(servers, 'helperSeconds') ?? 0) < WARM_PERCENT) return;
    }
  }

  async measure(row: S3Row, seconds: number): Promise<void> {
    const turn = await this.#takeTurn(row, seconds);
    const total = this.totals.get(row.name) ?? new Total();
    this.totals.set(row.name, total);
    total.add(turn);
  }

  measureDisk(): void {
    const addedBytes = diskUse(this.#service.directory) - this.#emptyBytes;
    this.kibibytesPerObject = quotient(addedBytes / 1024, this.#requests);
  }

  async #takeTurn(row: S3Row, seconds: number): Promise<Turn> {
    const { directory, processes } = this.#service;
    const prefix = `${row.name}.${this.#prefixes++}`;
    const sample = await metered([...processes, { role: 'client', pid: process.pid }], () =>
      row.run(this.#clients, prefix, seconds),
    );
    flushPageCache(directory);
    this.#requests += sample.taskSeconds.length;
    return { ...sample, servers: sample.times.slice(0, processes.length) };
  }
}

async function measure(
  row: S3Row,
  contenders: readonly Contender[],
  { seconds, warmTurns }: StoreOptions,
): Promise<void> {
  for (const one of contenders) await one.warmUp(row, seconds / 6, warmTurns);
  for (let turn = 0; turn < TURNS; turn++) {
    // The client is still getting faster, which would favor the system that always comes last.
    const inOrder = turn % 2 === 0 ? contenders.toReversed() : contenders;
    for (const one of inOrder) await one.measure(row, seconds / 2 / TURNS);
  }
  if (row.name === DISK_ROW) for (const one of contenders) one.measureDisk();
}

/** Resolves to the systems that have started. Each starts after the other, and all stay up. */
export async function runS3Table(
  { name, systems: given, rows, copies }: S3Table,
  options: StoreOptions,
  failures: Failures,
): Promise<Contender[]> {
  const systems = given.filter((one) => options.systems.includes(one.id) && one.rows.length > 0);
  const started: Contender[] = [];
  const measureAll = async (): Promise<void> => {
    for (const row of rows) {
      const takers = started.filter(({ system }) => system.rows.includes(row));
      if (takers.length > 0) await failures.attempt(row.name, () => measure(row, takers, options));
    }
  };
  const startFrom = async (index: number): Promise<void> => {
    const system = systems[index];
    if (system === undefined) return await measureAll();
    await system.start(options, async (service) => {
      using sdk = new SdkLoad(service.s3);
      const contender = new Contender(name, system, service, sdk);
      started.push(contender);
      await contender.begin(options.seconds / 3);
      await startFrom(index + 1);
    });
  };
  if (systems.length === 0) return started;
  await failures.attempt(name, () => {
    const uploads = 2 * (TURNS + options.warmTurns) * systems.length;
    requireFreeSpace(options.directory, uploads * copies * options.multipartBytes);
    return startFrom(0);
  });
  return started;
}

export function printRates(heading: string, rows: readonly S3Row[], all: readonly Contender[]) {
  if (all.length === 0) return;
  const own = all.find(({ system }) => system.id === 'kontiki');
  const others = all.filter((one) => one !== own);
  const line = (title: string, of: (one: Contender) => number | undefined): string[] => [
    title,
    ...all.map((one) => figure(of(one))),
    ...others.map((other) => figure(quotient(own && of(own), of(other)))),
  ];
  const lines = rows.map(({ name, subject, unit, figureOf }) =>
    line(`${subject}, ${unit}`, ({ totals }) => {
      const total = totals.get(name);
      return total && figureOf(total);
    }),
  );
  if (rows.some(({ name }) => name === DISK_ROW)) {
    lines.push(line('disk for each 4 KiB object, KiB', (one) => one.kibibytesPerObject));
  }
  const head = [
    ...all.map(({ system }) => system.name),
    ...others.map(({ system }) => `Kontiki / ${system.name}`),
  ];
  printTable(heading, ['workload', ...head], lines);
}

export function printUsageOf(all: readonly Contender[]): void {
  const rows = all.flatMap(({ table, system, totals }) =>
    [...totals].map(
      ([row, { usage, bytes, requests }]): UsageRow => ({
        name: `${table}, ${system.name}: ${row}`,
        usage,
        amount: bytes || requests,
        of: bytes > 0 ? 'bytes' : 'requests',
        isKontiki: system.id === 'kontiki',
      }),
    ),
  );
  printUsage(rows);
}
