import { join } from 'node:path';
import {
  javaArguments,
  type Program,
  type Properties,
  run,
  writeConfiguration,
} from 'kontiki-interop/ozone';
import type { OzoneService } from './load-program.js';
import type { StoreOptions } from './options.js';
import { Servers } from './servers.js';

export const OZONE_PROGRAMS: readonly Program[] = ['scm', 'om', 'datanode', 'admin', 'sh'];
export const DATANODE_COMPOSE = 'hdds.ratis.raft.server.log.append-entries.compose.enabled';

const HOST = '127.0.0.1';
const OM_PORT = 9862;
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

function commonProperties({ replicas, datanodes, compose }: StoreOptions): Properties {
  const scm = ['client', 'block.client', 'datanode'].map((name) => `ozone.scm.${name}.address`);
  const unused = ['ozone.scm.http', 'ozone.om.http', 'hdds.datanode.http', 'ozone.tracing'];
  return {
    ...Object.fromEntries([...scm, 'ozone.scm.names'].map((name) => [name, HOST])),
    ...Object.fromEntries(unused.map((name) => [`${name}.enabled`, false])),
    'ozone.om.address': `${HOST}:${OM_PORT}`,
    'hdds.datanode.hostname': HOST,
    'ozone.server.default.replication': replicas,
    'hdds.container.ratis.datastream.enabled': true,
    [DATANODE_COMPOSE]: compose[0] ?? false,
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

/** Starts one SCM, one OM and the datanodes of Apache Ozone, runs `action`, and cleans up. */
export function withOzone(
  options: StoreOptions,
  action: (cluster: OzoneService) => Promise<void>,
): Promise<void> {
  return Servers.run(options.directory, async (servers) => {
    const configure = (name: string, own: Properties = {}): string => {
      const home = join(servers.directory, name);
      const paths = Object.fromEntries(DIRECTORIES.map((key) => [key, join(home, key)]));
      return writeConfiguration(home, { ...commonProperties(options), ...paths, ...own });
    };
    const start = (program: Program, configuration: string, heap: string): void => {
      const jvmOptions = [`-Xmx${heap}`, `-Djava.io.tmpdir=${configuration}`];
      servers.start(program, 'java', javaArguments(program, { configuration, jvmOptions }));
    };
    const command = async (program: Program, configuration: string, ...args: string[]) => {
      const timeoutMs = START_SECONDS * 1000;
      const done = await run(program, { configuration, args, timeoutMs, isQuickStart: true });
      if (done.status === 0) return;
      throw new Error(`Ozone's ${program} ${args.join(' ')} failed:\n${done.stderr.slice(-1500)}`);
    };
    const [scm, om] = [configure('scm'), configure('om')];
    await command('scm', scm, '--init');
    start('scm', scm, '1g');
    for (let index = 0; index < options.datanodes; index++) {
      const ports = DATANODE_PORTS.map((key, offset) => [key, 21_000 + 10 * index + offset]);
      start('datanode', configure(`datanode${index}`, Object.fromEntries(ports)), '2g');
    }
    await command('om', om, '--init');
    start('om', om, '1g');
    await command('admin', configure('admin'), 'safemode', 'wait', `--timeout=${START_SECONDS}`);
    const { directory, processes } = servers;
    await action({ directory, processes, ozonePorts: [OM_PORT] });
  });
}
