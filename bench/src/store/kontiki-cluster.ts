import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { StoreCluster } from 'kontiki-objectstore/testing';
import { writeCertificates } from './certificates.js';
import type { RoleProcess } from './meter.js';
import type { StoreOptions } from './options.js';
import type { S3Endpoint } from './s3-connection.js';
import { inDirectory } from './workspace.js';

/** In the range of ports that is reserved for a node, the one after S3's. */
const OZONE_PORT_OFFSET = 8;
/** A few heartbeats, in which the SCM gives new datanodes their pipelines. */
const NEW_PIPELINES_MS = 3000;

export interface KontikiCluster {
  /** Holds all data. */
  readonly directory: string;
  readonly addresses: readonly string[];
  readonly processes: readonly RoleProcess[];
  /** The PEM files of the CA, a certificate and its key; none without TLS. */
  readonly tlsFiles: readonly string[];
  readonly s3: S3Endpoint;
  /** Of the nodes that are OMs. They are open with `servesOzone`. */
  readonly ozonePorts: readonly number[];
  /** Kills a node, runs `action`, and starts the node again. `processes` follows. */
  withoutNode(index: number, action: () => Promise<void>): Promise<void>;
}

export interface KontikiSetup {
  /** Each as NAME=VALUE. */
  readonly settings?: readonly string[];
  readonly servesOzone?: boolean;
  readonly hasMasterKey?: boolean;
  readonly redundancy?: string;
  /** The number of `--disk` directories of each node. */
  readonly disks?: number;
  readonly env?: Readonly<Record<string, string>>;
  /** The `--roles` of each process, in place of those that follow from the options. */
  readonly roles?: readonly string[] | undefined;
}

/** The roles of the processes that form the cluster, and of those that join. A `node` has all. */
function rolesOf({ datanodes, separateRoles }: StoreOptions): [string[], string[]] {
  const times = (count: number, role: string) => Array.from({ length: count }, () => role);
  const first = Math.min(3, datanodes);
  const further = times(datanodes - first, 'datanode');
  const members = first < 3 ? 1 : 3;
  if (!separateRoles) {
    return [[...times(members, 'node'), ...times(first - members, 'datanode')], further];
  }
  return [
    ['s3', 'om', 'scm', ...times(first, 'datanode')],
    [...times(members - 1, 'om'), ...times(members - 1, 'scm'), ...further],
  ];
}

function makeDisks(parent: string, count: number): string[] {
  const paths = Array.from({ length: count }, (_, index) => join(parent, `${index}`));
  for (const path of paths) mkdirSync(path, { recursive: true });
  return paths;
}

export function s3EndpointOf({ nodes, credentials }: StoreCluster): S3Endpoint {
  return { port: nodes[0]?.s3Port ?? 0, ...credentials };
}

/** Starts processes of `kontiki-objectstore start`, runs `action`, and cleans up. */
export function withKontiki(
  options: StoreOptions,
  {
    settings = [],
    servesOzone = false,
    hasMasterKey = false,
    redundancy,
    disks = 0,
    env,
    roles: given,
  }: KontikiSetup,
  action: (cluster: KontikiCluster) => Promise<void>,
): Promise<void> {
  const [founders, joiners] = given ? [given, []] : rolesOf(options);
  const roles = [...founders, ...joiners];
  const isOm = (index: number) => roles[index] === 'node' || roles[index] === 'om';
  return inDirectory(options.directory, async (directory) => {
    const tlsFiles = options.tls ? writeCertificates(directory).files : [];
    const https = options.https ? writeCertificates(join(directory, 'https')) : undefined;
    const keyFile = join(directory, 'master.key');
    if (hasMasterKey) writeFileSync(keyFile, randomBytes(32).toString('base64'), { mode: 0o600 });
    const args = (index: number, port: number): string[] => [
      ...(roles[index] === 'node' ? [] : [`--roles=${roles[index]}`]),
      `--replicas=${options.replicas}`,
      ...(redundancy === undefined ? [] : [`--redundancy=${redundancy}`]),
      ...makeDisks(join(directory, `disks${index}`), disks).map((disk) => `--disk=${disk}`),
      ...(hasMasterKey ? [`--master-key-file=${keyFile}`] : []),
      ...tlsFiles.map((file, at) => `--tls-${['ca', 'cert', 'key'][at]}=${file}`),
      ...(https ? [`--https-cert=${https.files[1]}`, `--https-key=${https.files[2]}`] : []),
      ...[...settings, ...options.settings].map((setting) => `--set=${setting}`),
      ...(servesOzone && isOm(index)
        ? ['--ozone', `--ozone-port=${port + OZONE_PORT_OFFSET}`, '--ozone-grpc-port=0']
        : []),
    ];
    let isReady = false;
    await using cluster = await StoreCluster.start({
      size: founders.length,
      parentDirectory: directory,
      args,
      env,
      onLog: (index, line) => {
        if (isReady) console.error(`  process ${index + 1}: ${line}`);
      },
    });
    while (cluster.nodes.length < roles.length) await cluster.addNode();
    if (joiners.length > 0) await sleep(NEW_PIPELINES_MS);
    const { nodes, addresses } = cluster;
    const running = (): RoleProcess[] =>
      nodes.flatMap(({ pid }, at) => (pid === undefined ? [] : { role: roles[at] ?? '', pid }));
    const processes = running();
    isReady = true;
    await action({
      directory,
      addresses,
      processes,
      async withoutNode(index, meanwhile) {
        await nodes[index]?.kill();
        processes.splice(0, processes.length, ...running());
        await meanwhile();
        await nodes[index]?.start();
        processes.splice(0, processes.length, ...running());
      },
      tlsFiles,
      s3: { ...s3EndpointOf(cluster), ca: https?.ca },
      ozonePorts: nodes.filter((_, at) => isOm(at)).map(({ port }) => port + OZONE_PORT_OFFSET),
    }).finally(() => {
      isReady = false;
    });
  });
}
