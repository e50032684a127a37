import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';

export const STORE_BENCHMARKS = {
  upload: 'object store: one large file, beside Apache Ozone',
  dfsio: 'object store: parallel writers, then readers, beside Apache Ozone',
  keys: 'object store: keys of 4 KiB, beside Apache Ozone',
  s3: 'object store: S3 workloads, beside MinIO, SeaweedFS and Garage',
  coding: 'object store: erasure coding, beside MinIO and beside three replicas',
  ports: "object store: the main thread's share on followers, and under Ozone's client",
  node: 'object store: start-up time, and memory when idle and under load',
  slow: 'object store: one node with 5,000 slow downloads and uploads',
} as const;
export type BenchmarkName = keyof typeof STORE_BENCHMARKS;

export const STORE_HELP = `
Options of upload, dfsio, keys, s3, coding, ports, node and slow (several may be named):
  --only NAMES        of kontiki, ozone, minio, seaweedfs, garage and floor, separated by commas
                      (the first four); floor is a bare Node server in the table rates of s3
  --tables NAMES      s3: of rates, cpu and coded (one node beside MinIO), balance, follower and
                      cluster (three nodes beside SeaweedFS and Garage) (all but cluster)
  --nodes LIST        s3 and coding: only the tables with 1 node, or with 3 (1,3)
  --rows NAMES        s3: of put-N and get-N (the SDK, with N KiB), put, get and sse (all sizes),
                      puts, latency, gets, list, ranges, multipart, sse-ranges and
                      sse-multipart (all); also stream-put and stream-get, if named
  --size SIZE         of the file of upload, coding and the streams of s3 (1GB), and of the
                      multipart object of s3 and coding (128MiB) and of node and ports (512MiB)
  --drives N          s3: the folders of each server in the tables rates and cpu (1)
  --https             s3: Kontiki and MinIO serve HTTPS
  --files N           dfsio: files, all in parallel (8)
  --file-size SIZE    dfsio: the size of each (64MiB)
  --connections LIST  dfsio: adds a row on the Raft path for each number of connections per peer
  --compose LIST      upload: off, on or off,on; all else uses the first (off)
  --all-rows          also the rows that no target needs, with --connections 1,2,4 --compose off,on
  --seconds N         of each timed measurement, and of its warm-up (8); 2.5 times that for Ozone;
                      s3 (6) measures a row for half of it, after a sixth of warm-up
  --warm-turns N      s3: the most warm-ups of a row for its CPU time, while V8 still compiles (6);
                      ports: the warm-ups of each row
  --in-flight N       small requests at a time (32)
  --keys N            s3: keys to list (3000)
  --replicas N        1 to 3; Ozone has 1 or 3 (3)
  --datanodes N       up to 12 (the number of replicas)
  --tls               TLS in both clusters; Ozone's clients then get no rows against Kontiki
  --separate-roles    a process for each of Kontiki's roles, to see what each uses
  --set NAME=VALUE    passed to kontiki-objectstore start; repeatable
  --programs DIR      has minio, weed and garage (default: install them with micromamba)
  --directory DIR     for the servers' data (the temporary directory)
`;

const SYSTEMS = ['kontiki', 'ozone', 'minio', 'seaweedfs', 'garage', 'floor'] as const;
export type SystemName = (typeof SYSTEMS)[number];

const TABLE_NODES = { rates: 1, cpu: 1, coded: 1, balance: 1, follower: 3, cluster: 3 } as const;
export type TableName = keyof typeof TABLE_NODES;

export interface StoreOptions {
  readonly benchmarks: readonly BenchmarkName[];
  readonly systems: readonly SystemName[];
  readonly nodes: readonly number[];
  readonly tables: readonly TableName[];
  readonly rows: readonly string[] | undefined;
  readonly uploadBytes: number;
  readonly multipartBytes: number;
  readonly files: number;
  readonly fileBytes: number;
  readonly connections: readonly number[];
  readonly compose: readonly boolean[];
  readonly allRows: boolean;
  readonly seconds: number;
  readonly warmTurns: number;
  readonly inFlight: number;
  readonly listedKeys: number;
  readonly replicas: number;
  readonly datanodes: number;
  readonly drives: number;
  readonly tls: boolean;
  readonly https: boolean;
  readonly separateRoles: boolean;
  readonly settings: readonly string[];
  readonly programs: string | undefined;
  readonly directory: string;
}

function whole(name: string, text: string, min: number, max: number): number {
  if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw new Error(`--${name} must be a whole number from ${min} to ${max}, not ${text}`);
}

function size(name: string, text: string): number {
  const [, amount, prefix = '', binary] = /^([1-9]\d{0,5})([KMG])(i?)B$/.exec(text) ?? [];
  if (amount === undefined) throw new Error(`--${name} takes a size such as 40GB, not ${text}`);
  return Number(amount) * (binary ? 1024 : 1000) ** ('KMG'.indexOf(prefix) + 1);
}

function among<T extends string>(what: string, words: string[], known: readonly T[]): T[] {
  return [...new Set(words)].map((word) => {
    const found = known.find((one) => one === word);
    if (found === undefined) throw new Error(`${what} takes ${known.join(', ')}, not ${word}`);
    return found;
  });
}

/** Throws on a benchmark or an option that is unknown or out of range. */
export function parseStoreOptions(args: readonly string[]): StoreOptions {
  const text = (value: string) => ({ type: 'string', default: value }) as const;
  const optional = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      ...{
        only: text('kontiki,ozone,minio,seaweedfs'),
        directory: text(tmpdir()),
        programs: optional,
      },
      ...{ nodes: text('1,3'), rows: optional },
      ...{ size: optional, files: text('8'), 'file-size': text('64MiB'), keys: optional },
      ...{ connections: optional, compose: optional, seconds: optional },
      ...{ 'in-flight': text('32'), replicas: text('3'), datanodes: optional },
      ...{ tls: flag, 'separate-roles': flag, 'all-rows': flag },
      tables: text('rates,cpu,coded,follower,balance'),
      ...{ 'warm-turns': text('6'), drives: text('1'), https: flag },
      set: { type: 'string', multiple: true, default: [] },
    },
  });
  const replicas = whole('replicas', values.replicas, 1, 3);
  const names = Object.keys(STORE_BENCHMARKS) as BenchmarkName[];
  const isBesideMinio = positionals.includes('s3') || positionals.includes('coding');
  const allRows = values['all-rows'];
  const connections = values.connections ?? (allRows ? '1,2,4' : undefined);
  const compose = values.compose ?? (allRows ? 'off,on' : 'off');
  const nodes = among('--nodes', values.nodes.split(','), ['1', '3']).map(Number);
  const tables = among(
    '--tables',
    values.tables.split(','),
    Object.keys(TABLE_NODES) as TableName[],
  );
  return {
    benchmarks: among('the list of benchmarks', positionals, names),
    systems: among('--only', values.only.split(','), SYSTEMS),
    nodes,
    tables: tables.filter((name) => nodes.includes(TABLE_NODES[name])),
    rows: values.rows?.split(','),
    uploadBytes: size('size', values.size ?? '1GB'),
    multipartBytes: size('size', values.size ?? (isBesideMinio ? '128MiB' : '512MiB')),
    files: whole('files', values.files, 1, 64),
    fileBytes: size('file-size', values['file-size']),
    connections: connections?.split(',').map((one) => whole('connections', one, 1, 16)) ?? [],
    compose: among('--compose', compose.split(','), ['off', 'on']).map((is) => is === 'on'),
    allRows,
    seconds: whole('seconds', values.seconds ?? (isBesideMinio ? '6' : '8'), 1, 600),
    warmTurns: whole('warm-turns', values['warm-turns'], 1, 100),
    inFlight: whole('in-flight', values['in-flight'], 1, 1024),
    listedKeys: whole('keys', values.keys ?? '3000', 10, 100_000_000),
    replicas,
    datanodes: whole('datanodes', values.datanodes ?? values.replicas, replicas, 12),
    drives: whole('drives', values.drives, 1, 16),
    tls: values.tls,
    https: values.https,
    separateRoles: values['separate-roles'],
    settings: values.set,
    programs: values.programs,
    directory: values.directory,
  };
}
