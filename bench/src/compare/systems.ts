import { readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { REPOSITORY } from '../machine.js';
import { VALUE_FILES_DEFAULTS } from '../machines/value-files.js';
import { commandLine } from './command-line.js';
import type { ClusterSetup, Launch, Layout, Peer, System, SystemName } from './system.js';

const KONTIKI_SERVER = fileURLToPath(new URL('./kontiki-server.js', import.meta.url));
const KONTIKI_LOAD = fileURLToPath(new URL('./kontiki-load.js', import.meta.url));
export const GO_TARGET = join(REPOSITORY, 'bench/go/target');
const JAVA_SERVER_HEAP_MEGABYTES = 4096;
const JAVA_CLIENT_HEAP_MEGABYTES = 1024;

/** For Kontiki and Ratis. A busy leader must keep its groups, and the first election is quick. */
const SERVER_PROPERTIES = {
  'raft.server.rpc.timeout.min': '5s',
  'raft.server.rpc.timeout.max': '6s',
  'raft.server.rpc.first-election.timeout.min': '500ms',
  'raft.server.rpc.first-election.timeout.max': '1000ms',
  'raft.server.read.option': 'LINEARIZABLE',
};

const WINDOW = { 'raft.grpc.flow.control.window': '5MB' };

const CLIENT_PROPERTIES = {
  'raft.client.async.outstanding-requests.max': '4096',
  'raft.client.rpc.request.timeout': '30s',
  ...WINDOW,
};

function versionIn(path: string, pattern: RegExp): string {
  const version = pattern.exec(readFileSync(join(REPOSITORY, path), 'utf8'))?.[1];
  if (version === undefined) throw new Error(`${path} has no line that matches ${pattern}`);
  return version;
}

const ratisVersion = () => versionIn('interop/java/pom.xml', /<ratis\.version>([^<]+)</);
const goVersion = (module: string) => versionIn('bench/go/go.mod', new RegExp(`${module} v(\\S+)`));

/** The arguments of a client of Kontiki or Ratis. It makes the first server the leader. */
function clientArguments(layout: Layout, name = 'client'): Record<string, string> {
  return {
    peers: layout.peers.map(({ id, address }) => `${id}|${address}`).join(),
    groups: layout.groupUuids.join(),
    leader: layout.peers[0]?.id ?? '',
    ...layout.tlsOf(name),
  };
}

function serverArguments(layout: Layout, { id }: Peer): Record<string, string> {
  return { ...clientArguments(layout, id), id, storage: join(layout.directory, id) };
}

const propertiesOf = ({ setup }: Layout) => ({ ...SERVER_PROPERTIES, ...setup.properties });

function loadCommand(layout: Layout): string {
  return commandLine('load', { ...clientArguments(layout), ...CLIENT_PROPERTIES });
}

const kontiki: System = {
  name: 'kontiki',
  title: () => 'Kontiki',
  reportsReady: true,
  server: (layout, peer) => {
    const { nodeOptions, properties, hasDefaultWindow } = layout.setup.tuning;
    const files = Object.entries({ ...VALUE_FILES_DEFAULTS, ...layout.setup.valueFiles });
    const fileArguments = Object.fromEntries(files.map(([name, value]) => [name, `${value}`]));
    const values = {
      ...(hasDefaultWindow ? {} : WINDOW),
      ...{ ...serverArguments(layout, peer), ...propertiesOf(layout), ...properties },
      ...(layout.setup.largeValues ? fileArguments : {}),
    };
    return {
      command: process.execPath,
      arguments: [...nodeOptions, KONTIKI_SERVER, commandLine('serve', values)],
    };
  },
  client: (layout) => ({
    command: process.execPath,
    arguments: [KONTIKI_LOAD, loadCommand(layout)],
  }),
};

/** A heap is touched at start-up, because fresh pages are expensive in a virtual machine. */
function heapFlags({ measuresMemory }: ClusterSetup, megabytes: number): string[] {
  const start = measuresMemory ? ['-Xms32m'] : [`-Xms${megabytes}m`, '-XX:+AlwaysPreTouch'];
  return [`-Xmx${megabytes}m`, ...start];
}

/** A JVM with its default compilers and collector. */
export function java(
  { setup }: Layout,
  heapMegabytes: number,
  program: string,
  line: string,
): Launch {
  const target = join(REPOSITORY, 'interop/java/target', ratisVersion());
  const classpath = readFileSync(join(target, 'classpath.txt'), 'utf8').trim();
  return {
    command: 'java',
    arguments: [
      ...heapFlags(setup, heapMegabytes),
      '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
      ...['-cp', [join(target, 'classes'), classpath].join(delimiter)],
      `kontiki.interop.${program}`,
      line,
    ],
  };
}

/** The state machine, not the log, holds large values in memory until followers have them. */
const RATIS_PROPERTIES = { 'raft.server.log.statemachine.data.caching.enabled': 'true' };

const ratis: System = {
  name: 'ratis',
  title: () => `Apache Ratis ${ratisVersion()}`,
  reportsReady: true,
  server: (layout, peer) => {
    const values = {
      ...serverArguments(layout, peer),
      ...WINDOW,
      ...propertiesOf(layout),
      ...RATIS_PROPERTIES,
    };
    const heapMegabytes = layout.setup.javaHeapMegabytes ?? JAVA_SERVER_HEAP_MEGABYTES;
    return java(layout, heapMegabytes, 'BenchServer', commandLine('serve', values));
  },
  client: (layout) => java(layout, JAVA_CLIENT_HEAP_MEGABYTES, 'BenchLoad', loadCommand(layout)),
};

function goProgram(name: string, layout: Layout, command: string, values: object): Launch {
  const peers = layout.peers.map((peer) => `${peer.id}|${peer.address}|${peer.clientAddress}`);
  return {
    command: join(GO_TARGET, name),
    arguments: [commandLine(command, { ...values, peers: peers.join() })],
  };
}

/** With the usual 512 cached entries, allocating memory costs as much as the writes themselves. */
const HASHICORP_FOR_LARGE_VALUES = { cachedEntries: '32' };

const hashicorp: System = {
  name: 'hashicorp',
  title: () =>
    `hashicorp/raft ${goVersion('hashicorp/raft')} with raft-wal ${goVersion('raft-wal')}`,
  reportsReady: true,
  server: (layout, peer) =>
    goProgram('hashicorp', layout, 'serve', {
      ...serverArguments(layout, peer),
      ...(layout.setup.largeValues ? HASHICORP_FOR_LARGE_VALUES : {}),
    }),
  client: (layout) => goProgram('hashicorp', layout, 'load', layout.tlsOf('client')),
};

function etcdServer(layout: Layout, peer: Peer): Launch {
  const members = layout.peers.map(({ id, address }) => `${id}=https://${address}`);
  const { tlsCa, tlsCert, tlsKey } = layout.tlsOf(peer.id);
  return {
    command: join(GO_TARGET, 'etcd'),
    arguments: [
      'serve',
      `--name=${peer.id}`,
      `--data-dir=${join(layout.directory, peer.id)}`,
      `--listen-peer-urls=https://${peer.address}`,
      `--initial-advertise-peer-urls=https://${peer.address}`,
      `--listen-client-urls=https://${peer.clientAddress}`,
      `--advertise-client-urls=https://${peer.clientAddress}`,
      // If HTTP shares the port with gRPC, all calls go through the slower of Go's two servers,
      // which halves the write rate.
      '--listen-client-http-urls=https://127.0.0.1:0',
      `--initial-cluster=${members.join()}`,
      '--log-level=error',
      ...['', 'peer-'].flatMap((prefix) => [
        `--${prefix}client-cert-auth`,
        `--${prefix}trusted-ca-file=${tlsCa}`,
        `--${prefix}cert-file=${tlsCert}`,
        `--${prefix}key-file=${tlsKey}`,
      ]),
    ],
  };
}

const etcd: System = {
  name: 'etcd',
  title: () => `etcd ${goVersion('etcd/server/v3')}`,
  reportsReady: false,
  server: etcdServer,
  client: (layout) => goProgram('etcd', layout, 'load', layout.tlsOf('client')),
};

export const SYSTEMS: Readonly<Record<SystemName, System>> = { kontiki, ratis, hashicorp, etcd };
