/** Files through data streams, beside Ratis' data streams and Kontiki's gRPC path. */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { buildSystem } from '../compare/build.js';
import { Cluster } from '../compare/cluster.js';
import { commandLine } from '../compare/command-line.js';
import type { Launch, Layout, System } from '../compare/system.js';
import { java, SYSTEMS } from '../compare/systems.js';
import { checkFiles, PACKET_BYTES, packetsOf } from './content.js';

export const STREAM_HELP = `
Options of stream:
  --only NAMES     of kontiki, ratis and grpc, separated by commas (all)
  --tls off|on     one of the two only (both)
  --file-mib N     size of a file (64)
  --streams N      files at a time (4)
  --seconds N      of each measurement (8), after a warm-up of half as long; Ratis gets twice that
  --directory DIR  for the servers' data (the temporary directory)
  --set KEY=VALUE  a setting of Kontiki's servers and client; repeatable
`;

const PATHS = ['kontiki', 'ratis', 'grpc'] as const;
type Path = (typeof PATHS)[number];

/** A busy leader must keep its group, and the first election is quick. */
const SETTINGS = {
  'raft.datastream.type': 'NETTY',
  'raft.server.rpc.timeout.min': '5s',
  'raft.server.rpc.timeout.max': '6s',
  'raft.server.rpc.first-election.timeout.min': '500ms',
  'raft.server.rpc.first-election.timeout.max': '1000ms',
  'raft.client.rpc.request.timeout': '30s',
  'raft.client.data-stream.request.timeout': '30s',
  'raft.grpc.flow.control.window': '5MB',
};
/** Ratis keeps packets outside its heap, in as much memory again. */
const JAVA_HEAP_MEGABYTES = 1024;

interface StreamOptions {
  readonly paths: readonly Path[];
  readonly tls: readonly boolean[];
  readonly fileBytes: number;
  readonly streams: number;
  readonly seconds: number;
  readonly directory: string;
  readonly settings: Readonly<Record<string, string>>;
}

interface Row {
  readonly path: Path;
  readonly tls: boolean;
  readonly megabytesPerSecond: number;
  readonly cpuSecondsPerGigabyte: number;
  readonly peakMegabytes: number;
}

/** Throws on an option that is unknown or out of range. */
export function parseStreamOptions(args: readonly string[]): StreamOptions {
  const text = (value: string) => ({ type: 'string', default: value }) as const;
  const { values } = parseArgs({
    args: [...args],
    options: {
      ...{ only: text(PATHS.join()), tls: text('off,on'), directory: text(tmpdir()) },
      ...{ 'file-mib': text('64'), streams: text('4'), seconds: text('8') },
      set: { type: 'string', multiple: true, default: [] },
    },
  });
  const count = (name: 'file-mib' | 'streams' | 'seconds'): number => {
    if (/^[1-9]\d{0,5}$/.test(values[name])) return Number(values[name]);
    throw new Error(`--${name} must be a whole number from 1 to 999999, not ${values[name]}`);
  };
  const oneOf = <T extends string>(name: 'only' | 'tls', known: readonly T[]): T[] =>
    values[name].split(',').map((word) => {
      const found = known.find((one) => one === word);
      if (found === undefined) throw new Error(`--${name} takes ${known.join(', ')}, not ${word}`);
      return found;
    });
  const pairs = values.set.map((pair) => {
    const [, key, value] = /^([^=]+)=(.*)$/.exec(pair) ?? [];
    if (key === undefined) throw new Error(`--set takes KEY=VALUE, not ${pair}`);
    return [key, value ?? ''] as const;
  });
  return {
    paths: oneOf('only', PATHS),
    tls: oneOf('tls', ['off', 'on']).map((word) => word === 'on'),
    fileBytes: count('file-mib') * PACKET_BYTES,
    streams: count('streams'),
    seconds: count('seconds'),
    directory: values.directory,
    settings: Object.fromEntries(pairs),
  };
}

function systemOf(path: Path, tls: boolean, options: StreamOptions): System {
  const launch = (layout: Layout, role: 'server' | 'load', name: string, own: object): Launch => {
    const line = commandLine(role, {
      group: layout.groupUuids.join(),
      // The second port of a server is that of its data streams.
      peers: layout.peers.map((one) => `${one.id}|${one.address}|||||${one.clientAddress}`).join(),
      ...(tls ? layout.tlsOf(name) : {}),
      ...SETTINGS,
      ...(path === 'ratis' ? {} : options.settings),
      ...own,
    });
    if (path === 'ratis') {
      return java(
        layout,
        JAVA_HEAP_MEGABYTES,
        role === 'load' ? 'StreamLoad' : 'StreamServer',
        line,
      );
    }
    const program = fileURLToPath(new URL(`./kontiki-${role}.js`, import.meta.url));
    return { command: process.execPath, arguments: [program, line] };
  };
  return {
    ...SYSTEMS[path === 'ratis' ? 'ratis' : 'kontiki'],
    server: (layout, { id }) =>
      launch(layout, 'server', id, { ids: id, directory: layout.directory }),
    client: (layout) =>
      launch(layout, 'load', 'client', {
        path,
        content: join(layout.directory, 'content'),
        route: layout.peers.map(({ id }) => id).join(),
      }),
  };
}

function peakMegabytesOf(pid: number): number {
  const kibibytes = /^VmHWM:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1];
  return (Number(kibibytes) * 1024) / 1e6;
}

function measure(path: Path, tls: boolean, options: StreamOptions): Promise<Row> {
  const { fileBytes, streams, seconds } = options;
  const system = systemOf(path, tls, options);
  const tuning = { nodeOptions: [], properties: {} };
  const setup = { groups: 1, parentDirectory: options.directory, largeValues: true, tuning };
  return Cluster.run(system, setup, async (cluster) => {
    const { directory, peers } = cluster.layout;
    const content = randomBytes(16 * PACKET_BYTES);
    writeFileSync(join(directory, 'content'), content);
    const client = await cluster.connect(system);
    const warmupSeconds = path === 'ratis' ? 2 * seconds : seconds / 2;
    const phase = { inFlight: streams, sizeBytes: fileBytes, warmupSeconds, seconds };
    const { megabytesPerSecond, cpuSecondsPerGigabyte } = await client.load({
      kind: 'write',
      ...phase,
    });
    const peakMegabytes = Math.max(...cluster.serverPids.map(peakMegabytesOf));
    const directories = peers.map(({ id }) => join(directory, id, 'files'));
    await checkFiles(directories, streams, packetsOf(content, fileBytes));
    return { path, tls, megabytesPerSecond, cpuSecondsPerGigabyte, peakMegabytes };
  });
}

function titleOf(path: Path): string {
  if (path === 'grpc') return 'Kontiki, gRPC writes';
  return `${SYSTEMS[path].title()}, data stream`;
}

/** The results as a Markdown table. The last column is Kontiki's data stream over the row. */
export function streamTable(rows: readonly Row[]): string {
  const lines = rows.map((row) => {
    const ours = rows.find(({ path, tls }) => path === 'kontiki' && tls === row.tls);
    const ratio =
      ours && ours !== row ? ours.megabytesPerSecond / row.megabytesPerSecond : undefined;
    const cells = [
      ...[titleOf(row.path), row.tls ? 'mutual' : 'none', row.megabytesPerSecond.toFixed(0)],
      ...[
        row.cpuSecondsPerGigabyte.toFixed(1),
        row.peakMegabytes.toFixed(0),
        ratio?.toFixed(2) ?? '',
      ],
    ];
    return `| ${cells.join(' | ')} |`;
  });
  return [
    '| path | TLS | MB/s | CPU s/GB, 3 servers | peak MB of a server | our stream / this |',
    '|---|---|--:|--:|--:|--:|',
    ...lines,
  ].join('\n');
}

/** A path that fails is reported, and the run goes on. Resolves with whether all succeeded. */
export async function runStream(args: readonly string[]): Promise<boolean> {
  const options = parseStreamOptions(args);
  const unbuilt = options.paths.includes('ratis') ? buildSystem('ratis') : undefined;
  const rows: Row[] = [];
  for (const tls of options.tls) {
    for (const path of options.paths) {
      try {
        if (path === 'ratis' && unbuilt !== undefined) throw new Error(unbuilt);
        rows.push(await measure(path, tls, options));
      } catch (error) {
        console.error(`${titleOf(path)}${tls ? ' with TLS' : ''} failed: ${error}`);
      }
    }
  }
  console.log(streamTable(rows));
  return rows.length === options.tls.length * options.paths.length;
}
