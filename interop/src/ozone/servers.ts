/**
 * Starts the servers of Apache Ozone. They take fixed ports on all interfaces and have no
 * authentication, so the process must be in a network namespace that has only loopback.
 */
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import {
  javaArguments,
  type Program,
  type Properties,
  run,
  writeConfiguration,
} from './launcher.js';

export const OZONE_PROGRAMS: readonly Program[] = ['scm', 'om', 'datanode', 'admin', 'sh'];
export const OM_PORT = 9862;

const HOST = '127.0.0.1';
const START_SECONDS = 400;
const DATANODE_PORTS = [
  ...['server', 'admin', 'ipc', 'datastream'].map((name) => `hdds.container.ratis.${name}.port`),
  'hdds.container.ipc.port',
  'hdds.datanode.client.port',
  'hdds.datanode.replication.port',
];
const DIRECTORIES = [
  'ozone.metadata.dirs',
  'ozone.scm.datanode.id.dir',
  'hdds.datanode.dir',
  'hdds.container.ratis.datanode.storage.dir',
  'ozone.http.basedir',
];

/** The arguments of `unshare` that run a further command in such a namespace. */
export const LOOPBACK_NAMESPACE: readonly string[] = [
  ...['--net', '--uts', ...(process.getuid?.() === 0 ? [] : ['--map-root-user'])],
  ...['sh', '-c', 'ip link set lo up && hostname localhost && exec "$@"', 'sh'],
];

export function requireLoopbackOnly(): void {
  const names = Object.keys(networkInterfaces()).filter((name) => name !== 'lo');
  if (names.length > 0) throw new Error(`other systems must not listen on ${names.join(', ')}`);
}

/** What Ozone's servers and clients need in secure mode. */
export interface OzoneSecurity {
  readonly host: string;
  readonly properties: Properties;
  readonly jvmOptions: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

export interface OzoneSetup {
  readonly directory: string;
  readonly datanodes: number;
  readonly properties: Properties;
  readonly security?: OzoneSecurity | undefined;
  /** Runs `java` with these arguments. The caller ends the process. */
  start(program: Program, args: readonly string[]): void;
}

function commonProperties(datanodes: number, host = HOST): Properties {
  const scm = ['client', 'block.client', 'datanode'].map((name) => `ozone.scm.${name}.address`);
  const unused = ['ozone.scm.http', 'ozone.om.http', 'hdds.datanode.http', 'ozone.tracing'];
  return {
    ...Object.fromEntries([...scm, 'ozone.scm.names'].map((name) => [name, host])),
    ...Object.fromEntries(unused.map((name) => [`${name}.enabled`, false])),
    'ozone.om.address': `${host}:${OM_PORT}`,
    'hdds.datanode.hostname': host,
    'hdds.container.ratis.datastream.enabled': true,
    // For a quick start, and a small disk.
    'hdds.scm.safemode.min.datanode': datanodes,
    'hdds.heartbeat.interval': '3s',
    'ozone.scm.pipeline.creation.interval': '10s',
    'hdds.scm.wait.time.after.safemode.exit': '5s',
    'hdds.datanode.volume.min.free.space': '1GB',
    'hdds.datanode.volume.min.free.space.percent': 0,
    'ozone.scm.container.size': '2GB',
    // Each of these threads polls every millisecond, on the cores that the datanodes need.
    'ozone.scm.event.ContainerReportOrIncrementalContainerReport.thread.pool.size': 1,
  };
}

/** Starts one SCM, one OM and the datanodes, and resolves when the SCM has left its safe mode. */
export async function startOzone(setup: OzoneSetup): Promise<void> {
  requireLoopbackOnly();
  const { directory, datanodes, properties, security } = setup;
  const { jvmOptions: secure = [], env = {} } = security ?? {};
  const configure = (name: string, own: Properties = {}): string => {
    const home = join(directory, name);
    const paths = Object.fromEntries(DIRECTORIES.map((key) => [key, join(home, key)]));
    const common = { ...commonProperties(datanodes, security?.host), ...security?.properties };
    return writeConfiguration(home, { ...common, ...properties, ...paths, ...own });
  };
  const start = (program: Program, configuration: string, heap: string): void => {
    const jvmOptions = [`-Xmx${heap}`, `-Djava.io.tmpdir=${configuration}`, ...secure];
    setup.start(program, javaArguments(program, { configuration, jvmOptions }));
  };
  const command = async (program: Program, configuration: string, ...args: string[]) => {
    const timeoutMs = START_SECONDS * 1000;
    const options = { configuration, args, timeoutMs, jvmOptions: secure, env };
    const done = await run(program, { ...options, isQuickStart: true });
    if (done.status === 0) return;
    throw new Error(`Ozone's ${program} ${args.join(' ')} failed:\n${done.stderr.slice(-1500)}`);
  };
  const [scm, om] = [configure('scm'), configure('om')];
  await command('scm', scm, '--init');
  start('scm', scm, '1g');
  for (let index = 0; index < datanodes; index++) {
    const ports = DATANODE_PORTS.map((key, offset) => [key, 21_000 + 10 * index + offset]);
    start('datanode', configure(`datanode${index}`, Object.fromEntries(ports)), '2g');
  }
  await command('om', om, '--init');
  start('om', om, '1g');
  await command('admin', configure('admin'), 'safemode', 'wait', `--timeout=${START_SECONDS}`);
}
