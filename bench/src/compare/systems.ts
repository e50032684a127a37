import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { commandLine } from './command-line.js';
import type { Layout, Peer, System, SystemName } from './system.js';

const REPOSITORY = fileURLToPath(new URL('../../../', import.meta.url));
const KONTIKI = join(REPOSITORY, 'packages/kontiki/bin/kontiki.cjs');
const KONTIKI_LOAD = fileURLToPath(new URL('./kontiki-load.js', import.meta.url));
const KONTIKI_MACHINE = fileURLToPath(new URL('../machines/values.js', import.meta.url));
const JAVA_TARGET = join(REPOSITORY, 'interop/java/target/3.2.2');
const GO_TARGET = join(REPOSITORY, 'bench/rivals/go/target');
export const JAVA_HEAP_MEGABYTES = 4096;

/** A loaded leader must keep its groups, and a group must have its first leader soon. */
const SERVER_PROPERTIES = {
  'raft.server.rpc.timeout.min': '5s',
  'raft.server.rpc.timeout.max': '6s',
  'raft.server.rpc.first-election.timeout.min': '500ms',
  'raft.server.rpc.first-election.timeout.max': '1000ms',
  'raft.server.read.option': 'LINEARIZABLE',
  'raft.grpc.flow.control.window': '5MB',
};

const CLIENT_PROPERTIES = {
  'raft.client.async.outstanding-requests.max': '4096',
  'raft.client.rpc.request.timeout': '30s',
  'raft.grpc.flow.control.window': '5MB',
};

function peersText({ peers }: Layout): string {
  return peers.map(({ id, address, clientAddress }) => `${id}|${address}|${clientAddress}`).join();
}

function tlsArguments(layout: Layout, name: string): Record<string, string> {
  const files = layout.tlsOf(name);
  if (files === undefined) return {};
  return { tlsCa: files.ca, tlsCert: files.certificate, tlsKey: files.key };
}

/** What the clients of all systems are told. */
function clientArguments(layout: Layout, peers = peersText(layout)): Record<string, string> {
  return {
    peers,
    groups: layout.groupUuids.join(),
    leader: layout.peers[0]?.id ?? '',
    ...tlsArguments(layout, 'client'),
  };
}

/**
 * As docs/performance.md has it for large entries; only Node 24's V8 is known to have the first.
 */
const NODE_FOR_LARGE_VALUES = process.versions.v8.startsWith('13.6.')
  ? ['--external-memory-accounted-in-global-limit']
  : ['--no-concurrent-marking'];

const kontiki: System = {
  name: 'kontiki',
  title: `Kontiki, Node ${process.version}`,
  serversSayReady: true,
  hasGroups: true,
  warmupWrites: 100_000,
  server: (layout, { id, clientAddress }) => {
    const { groupUuids, peers, setup } = layout;
    const tls = layout.tlsOf(id);
    const [host = '', port = ''] = clientAddress.split(':');
    const properties = {
      ...SERVER_PROPERTIES,
      ...(setup.stages === true
        ? { 'kontiki.monitoring.host': host, 'kontiki.monitoring.port': port }
        : {}),
      ...setup.properties,
    };
    return {
      command: process.execPath,
      arguments: [
        ...(setup.largeValues === true ? NODE_FOR_LARGE_VALUES : []),
        ...[KONTIKI, 'server', '--id', id, '--log-level', 'warn'],
        ...['--peers', peers.map((peer) => `${peer.id}:${peer.address}`).join()],
        ...['--storage', join(layout.directory, id)],
        ...groupUuids.flatMap((uuid) => ['--raftGroup', uuid, '--stateMachine', KONTIKI_MACHINE]),
        ...Object.entries(properties).flatMap(([key, value]) => ['-D', `${key}=${value}`]),
        ...(tls === undefined
          ? []
          : ['--tls-ca', tls.ca, '--tls-cert', tls.certificate, '--tls-key', tls.key]),
      ],
    };
  },
  client: (layout) => ({
    command: process.execPath,
    arguments: [
      // As the documentation has it for programs that send large values.
      '--heap-growing-percent=800',
      KONTIKI_LOAD,
      commandLine('load', { ...clientArguments(layout), ...CLIENT_PROPERTIES }),
    ],
  }),
};

/**
 * With large values Java runs each piece of code too seldom to have it optimized within minutes,
 * and the slower one takes new memory, which is dear in a virtual machine, from collection to
 * collection: without these a server reaches half as much.
 */
const JAVA_FOR_LARGE_VALUES = ['-XX:TieredStopAtLevel=1', '-XX:+AlwaysPreTouch'];

/**
 * With small values Java needs a gigabyte at most, which it gets from the start and in huge pages,
 * and takes more only when collections have half of its time. Else it keeps growing into new memory
 * and reaches two thirds as much, after twice as long.
 */
function javaForSmallValues(heapMegabytes: number, firstMegabytes = 1024): string[] {
  const flags = ['-XX:+AlwaysPreTouch', '-XX:+UseTransparentHugePages', '-XX:GCTimeRatio=1'];
  return [`-Xms${Math.min(heapMegabytes, firstMegabytes)}m`, ...flags];
}

function java({ setup }: Layout, heapMegabytes: number, program: string, line: string) {
  const classpath = readFileSync(join(JAVA_TARGET, 'classpath.txt'), 'utf8').trim();
  return {
    command: 'java',
    arguments: [
      `-Xmx${heapMegabytes}m`,
      '-XX:+UseG1GC',
      // Compiling what is hot before going on takes half as long as doing both at once.
      '-Xbatch',
      ...(setup.largeValues === true
        ? [`-Xms${heapMegabytes}m`, ...JAVA_FOR_LARGE_VALUES]
        : javaForSmallValues(heapMegabytes, setup.javaFirstHeapMegabytes)),
      '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
      ...['-cp', `${join(JAVA_TARGET, 'classes')}:${classpath}`],
      `kontiki.interop.${program}`,
      line,
    ],
  };
}

/** Ratis keeps large values in the state machine's memory until followers have them. */
const RATIS_PROPERTIES = { 'raft.server.log.statemachine.data.caching.enabled': 'true' };

/**
 * With a hundred first elections within a second, Ratis is not ready for minutes; nor when it has
 * to hand most groups over afterwards. So the server that is to lead campaigns alone, by and by.
 */
function ratisFirstElections({ groupUuids, peers }: Layout, id: string): Record<string, string> {
  if (groupUuids.length < 100) return {};
  const [min, max] = id === peers[0]?.id ? ['10s', '50s'] : ['150s', '180s'];
  return {
    'raft.server.rpc.first-election.timeout.min': min,
    'raft.server.rpc.first-election.timeout.max': max,
  };
}

const ratis: System = {
  name: 'ratis',
  title: 'Apache Ratis 3.2.2 (Java)',
  serversSayReady: true,
  hasGroups: true,
  warmupWrites: 150_000, // after 100,000 it still gains a fifth
  server: (layout, { id }) =>
    java(
      layout,
      layout.setup.javaHeapMegabytes ?? JAVA_HEAP_MEGABYTES,
      'RivalServer',
      commandLine('serve', {
        ...clientArguments(layout, ratisPeers(layout)),
        ...{ id, storage: join(layout.directory, id), ...tlsArguments(layout, id) },
        ...{ ...SERVER_PROPERTIES, ...RATIS_PROPERTIES, ...ratisFirstElections(layout, id) },
        ...layout.setup.properties,
      }),
    ),
  client: (layout) =>
    java(
      layout,
      JAVA_HEAP_MEGABYTES / 4,
      'RivalLoad',
      commandLine('load', {
        ...clientArguments(layout, ratisPeers(layout)),
        ...CLIENT_PROPERTIES,
      }),
    ),
};

function ratisPeers({ peers }: Layout): string {
  return peers.map(({ id, address }) => `${id}|${address}`).join();
}

/**
 * Followers need a few. With the usual 512 each server takes new memory all the time, half a
 * gigabyte of it: that costs as much again as the writes do.
 */
const HASHICORP_FOR_LARGE_VALUES = { cachedEntries: '32' };

const hashicorp: System = {
  name: 'hashicorp',
  title: 'hashicorp/raft 1.7.3 with raft-wal 0.4.0 (Go)',
  serversSayReady: true,
  hasGroups: false,
  warmupWrites: 20_000,
  server: (layout, { id }) => ({
    command: join(GO_TARGET, 'hashicorp'),
    arguments: [
      commandLine('serve', {
        id,
        peers: peersText(layout),
        storage: join(layout.directory, id),
        ...tlsArguments(layout, id),
        ...(layout.setup.largeValues === true ? HASHICORP_FOR_LARGE_VALUES : {}),
      }),
    ],
  }),
  client: (layout) => ({
    command: join(GO_TARGET, 'hashicorp'),
    arguments: [commandLine('load', clientArguments(layout))],
  }),
};

function etcdTls(layout: Layout, { id }: Peer): string[] {
  const files = layout.tlsOf(id);
  if (files === undefined) return [];
  return ['', 'peer-'].flatMap((prefix) => [
    `--${prefix}client-cert-auth`,
    `--${prefix}trusted-ca-file=${files.ca}`,
    `--${prefix}cert-file=${files.certificate}`,
    `--${prefix}key-file=${files.key}`,
  ]);
}

const etcd: System = {
  name: 'etcd',
  title: 'etcd 3.7.3 (Go)',
  serversSayReady: false,
  hasGroups: false,
  warmupWrites: 20_000,
  server: (layout, peer) => {
    const scheme = layout.setup.tls ? 'https' : 'http';
    const members = layout.peers.map(({ id, address }) => `${id}=${scheme}://${address}`);
    const [host = ''] = peer.clientAddress.split(':');
    return {
      command: join(GO_TARGET, 'etcd'),
      arguments: [
        'serve',
        `--name=${peer.id}`,
        `--data-dir=${join(layout.directory, peer.id)}`,
        `--listen-peer-urls=${scheme}://${peer.address}`,
        `--initial-advertise-peer-urls=${scheme}://${peer.address}`,
        `--listen-client-urls=${scheme}://${peer.clientAddress}`,
        `--advertise-client-urls=${scheme}://${peer.clientAddress}`,
        // Where HTTP shares the port with gRPC, all calls go through the slower one of Go's two
        // servers: half as many writes.
        `--listen-client-http-urls=${scheme}://${host}:0`,
        `--initial-cluster=${members.join()}`,
        '--log-level=error',
        ...etcdTls(layout, peer),
      ],
    };
  },
  client: (layout) => ({
    command: join(GO_TARGET, 'etcd'),
    arguments: [commandLine('load', clientArguments(layout))],
  }),
};

export const SYSTEMS: Readonly<Record<SystemName, System>> = { kontiki, ratis, hashicorp, etcd };
