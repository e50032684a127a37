/** `coding`: `rs-2-1` on one node beside MinIO, and on three nodes beside three replicas. */
import { type KontikiCluster, withKontiki } from './kontiki-cluster.js';
import { LoadProgram, type Measured } from './load-program.js';
import { type Failures, figure, printTable, quotient } from './markdown.js';
import type { StoreOptions } from './options.js';
import { runS3 } from './s3.js';
import { diskUse, flushPageCache, requireFreeSpace } from './workspace.js';

const redundancy = 'rs-2-1';
const WIDTH = 3;
const TURNS = 3;
const ONE_KEY = { inFlight: 1, count: 1 };

/** A cluster with its client, and what was measured on it. */
class Side {
  readonly writes: Measured[] = [];
  readonly reads: Measured[] = [];
  readonly cluster: KontikiCluster;
  readonly #client: LoadProgram;
  readonly #bytes: number;
  #emptyBytes = 0;

  constructor(cluster: KontikiCluster, client: LoadProgram, bytes: number) {
    this.cluster = cluster;
    this.#client = client;
    this.#bytes = bytes;
  }

  async run(verb: 'write' | 'read', key: string): Promise<Measured> {
    const measured = await this.#client.run(verb, key, this.#bytes, ONE_KEY);
    flushPageCache(this.cluster.directory);
    return measured;
  }

  async warmUp(): Promise<void> {
    for (const verb of ['write', 'read'] as const) await this.run(verb, 'warm');
    this.#emptyBytes = diskUse(this.cluster.directory);
  }

  rateOf(runs: readonly Measured[]): number | undefined {
    const seconds = runs.reduce((sum, one) => sum + one.seconds, 0);
    return quotient((runs.length * this.#bytes) / 1e6, seconds);
  }

  /** Of the nodes and the client, which does the encoding. */
  cpuPerGigabyteOf(runs: readonly Measured[]): number | undefined {
    const used = runs.flatMap(({ usage }) => [...usage.values()]);
    const seconds = used.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0);
    return quotient(seconds * 1e9, runs.length * this.#bytes);
  }

  get diskPerByte(): number | undefined {
    const added = diskUse(this.cluster.directory) - this.#emptyBytes;
    return quotient(added, this.writes.length * this.#bytes);
  }
}

/** The loss of a parity piece costs nothing, so each node is stopped in turn. */
async function slowestDegradedRead(side: Side): Promise<number> {
  const rates: number[] = [];
  for (let index = 0; index < WIDTH; index++) {
    await side.cluster.withoutNode(index, async () => {
      // The first read waits for new leaders, which is no cost of the code.
      await side.run('read', 'warm');
      rates.push(side.rateOf([await side.run('read', 'key0')]) ?? 0);
    });
  }
  return Math.min(...rates);
}

async function compareSides(coded: Side, copied: Side, bytes: number): Promise<void> {
  const sides = [coded, copied];
  for (const side of sides) await side.warmUp();
  for (let turn = 0; turn < TURNS; turn++) {
    for (const side of turn % 2 === 0 ? sides : sides.toReversed()) {
      side.writes.push(await side.run('write', `key${turn}`));
      side.reads.push(await side.run('read', `key${turn}`));
    }
  }
  const line = (title: string, of: (side: Side) => number | undefined): string[] => {
    const [own, other] = sides.map(of);
    return [title, figure(own), figure(other), figure(quotient(own, other))];
  };
  const lines = [
    line('upload, MB/s', (side) => side.rateOf(side.writes)),
    line("its CPU with the client's, s/GB", (side) => side.cpuPerGigabyteOf(side.writes)),
    line('download, MB/s', (side) => side.rateOf(side.reads)),
    line('disk for each byte', (side) => side.diskPerByte),
  ];
  const heading = `Three nodes, and keys of ${figure(bytes / 1e6, 'MB')} through Kontiki's client.`;
  printTable(heading, ['workload', redundancy, 'three replicas', 'ratio'], lines);
  const degraded = await slowestDegradedRead(coded);
  const share = figure(quotient(degraded, coded.rateOf(coded.reads)));
  console.log(`\nThe slowest download without one node: ${figure(degraded, 'MB/s')}, or ${share}.`);
}

function onNodes(given: StoreOptions): Promise<void> {
  const options = { ...given, replicas: WIDTH, datanodes: WIDTH };
  const bytes = options.uploadBytes;
  requireFreeSpace(options.directory, (TURNS + 1) * 4.5 * bytes);
  return withKontiki(options, { redundancy }, (coded) =>
    withKontiki(options, {}, async (copied) => {
      await using first = await LoadProgram.kontiki(coded);
      await using second = await LoadProgram.kontiki(copied);
      await compareSides(new Side(coded, first, bytes), new Side(copied, second, bytes), bytes);
    }),
  );
}

export async function runCoding(options: StoreOptions, failures: Failures): Promise<void> {
  if (options.nodes.includes(1)) await runS3({ ...options, tables: ['coded'] }, failures);
  if (options.nodes.includes(3)) await failures.attempt('three nodes', () => onNodes(options));
}
