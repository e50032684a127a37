/** MinIO and the floor on one node; SeaweedFS and Garage on three nodes with three copies. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { writeCertificates } from './certificates.js';
import { condaPrefix, installPackages } from './conda.js';
import type { KontikiCluster } from './kontiki-cluster.js';
import type { StoreOptions } from './options.js';
import { REGION } from './s3-connection.js';
import { Servers } from './servers.js';
import { retry } from './workspace.js';

export type S3Service = Pick<KontikiCluster, 'directory' | 'processes' | 's3'>;
type Action = (service: S3Service) => Promise<void>;

export const START_TIMEOUT_MS = 90_000;
const PACKAGES = ['minio-server=2025.01.20.14.49.07', 'seaweedfs=4.18', 'garage=2.2'];
const SEAWEEDFS_STARTS = 3;
const HOST = '127.0.0.1';
const NODES = [0, 1, 2];
const PREFIX = condaPrefix('s3-servers');

const programOf = ({ programs }: StoreOptions, name: string): string =>
  join(programs ?? join(PREFIX, 'bin'), name);
const hex = (bytes: number): string => randomBytes(bytes).toString('hex');

/** MinIO's program, if `installS3Servers` has run before. */
export function installedMinio(): string | undefined {
  const program = join(PREFIX, 'bin', 'minio');
  return existsSync(program) ? program : undefined;
}

/** Installs the three from conda-forge, unless they are there. */
export function installS3Servers(options: StoreOptions): void {
  const isThere = ['minio', 'weed', 'garage'].every((name) => existsSync(programOf(options, name)));
  if (isThere || options.programs !== undefined || installPackages(PREFIX, PACKAGES)) return;
  throw new Error('cannot install the other S3 servers: install micromamba, or use --programs');
}

export function withMinio(
  options: StoreOptions,
  action: Action,
  drives = 1,
  variables: readonly string[] = [],
): Promise<void> {
  return Servers.run(options.directory, async (servers) => {
    const { directory, processes } = servers;
    const https = options.https ? writeCertificates(join(directory, '.minio/certs')) : undefined;
    const s3 = { port: 9000, id: hex(10), secret: hex(20), ca: https?.ca };
    const environment = [
      ...['MINIO_UPDATE=off', 'MINIO_CALLHOME_ENABLE=off', 'MINIO_BROWSER=off'],
      ...[`MINIO_ROOT_USER=${s3.id}`, `MINIO_ROOT_PASSWORD=${s3.secret}`, `HOME=${directory}`],
      `MINIO_KMS_SECRET_KEY=bench:${randomBytes(32).toString('base64')}`,
      // Otherwise it refuses several drives on the file system of the root directory.
      ...(drives > 1 ? ['MINIO_CI_CD=1'] : []),
      ...variables,
    ];
    const paths = join(directory, drives > 1 ? `drive{1...${drives}}` : 'drive');
    const args = ['server', paths, '--address', `${HOST}:${s3.port}`];
    servers.start('node', 'env', [...environment, programOf(options, 'minio'), ...args]);
    await action({ directory, processes, s3 });
  });
}

/** Starts the bare server of `floor-server.ts`, with one process for each of `cores`. */
export function withFloor(options: StoreOptions, action: Action, cores = 1): Promise<void> {
  return Servers.run(options.directory, async (servers) => {
    const { directory, processes } = servers;
    const https = options.https ? writeCertificates(directory) : undefined;
    const s3 = { port: 9100, id: hex(10), secret: hex(20), ca: https?.ca };
    const program = fileURLToPath(new URL('./floor-server.js', import.meta.url));
    const args = [directory, `${s3.port}`, s3.secret, `${cores}`, ...(https?.files.slice(1) ?? [])];
    servers.start('node', process.execPath, [program, ...args]);
    await action({ directory, processes, s3 });
  });
}

/** A filer exits if it asks one that does not listen yet, so a start may need several attempts. */
export async function withSeaweedFs(options: StoreOptions, action: Action): Promise<void> {
  let isUp = false;
  for (let attempt = 1; ; attempt++) {
    try {
      return await startSeaweedFs(options, (service) => {
        isUp = true;
        return action(service);
      });
    } catch (error) {
      if (isUp || attempt === SEAWEEDFS_STARTS) throw error;
    }
  }
}

async function reach(port: number): Promise<void> {
  const socket = connect(port, HOST);
  await once(socket, 'connect').finally(() => socket.destroy());
}

function startSeaweedFs(options: StoreOptions, action: Action): Promise<void> {
  return Servers.run(options.directory, async (servers) => {
    const { directory, processes } = servers;
    const s3 = { port: 8333, id: hex(10), secret: hex(20) };
    const credentials = [{ accessKey: s3.id, secretKey: s3.secret }];
    const identities = [{ name: 'bench', credentials, actions: ['Admin', 'Read', 'Write'] }];
    writeFileSync(join(directory, 's3.json'), JSON.stringify({ identities }));
    for (const node of NODES) {
      const home = join(directory, `node${node}`);
      mkdirSync(home);
      const flags = {
        ...{ ip: HOST, 'ip.bind': HOST, dir: home, filer: true, s3: true },
        'master.port': 9333 + node,
        'master.peers': NODES.map((peer) => `${HOST}:${9333 + peer}`).join(),
        'master.defaultReplication': '002',
        'master.telemetry': false,
        'volume.port': 8080 + node,
        // The default of 8 runs out as soon as a bucket and the filer have claimed theirs.
        'volume.max': 100,
        'filer.port': 8888 + node,
        'filer.localSocket': join(home, 'filer.sock'),
        's3.port': s3.port + node,
        's3.port.iceberg': 0,
        's3.localSocket': join(home, 's3.sock'),
        's3.config': join(directory, 's3.json'),
      };
      const args = Object.entries(flags).map(([name, value]) => `-${name}=${value}`);
      servers.start('node', programOf(options, 'weed'), ['-logtostderr', 'server', ...args]);
    }
    for (const node of NODES) {
      await retry(START_TIMEOUT_MS, async () => servers.hasEnded || (await reach(s3.port + node)));
    }
    if (servers.hasEnded) return;
    await action({ directory, processes, s3 });
  });
}

export function withGarage(options: StoreOptions, action: Action): Promise<void> {
  return Servers.run(options.directory, async (servers) => {
    const { directory, processes } = servers;
    const program = programOf(options, 'garage');
    const s3 = { port: 3900, id: `GK${hex(12)}`, secret: hex(32) };
    const rpcSecret = hex(32);
    const fileOf = (node: number) => join(directory, `node${node}.toml`);
    const garage = (node: number, ...args: string[]): Promise<string> =>
      retry(START_TIMEOUT_MS, async () => {
        const { stdout } = await promisify(execFile)(program, ['-c', fileOf(node), ...args]);
        return stdout.trim();
      });
    for (const node of NODES) {
      const lines = [
        `metadata_dir = ${JSON.stringify(join(directory, `meta${node}`))}`,
        `data_dir = ${JSON.stringify(join(directory, `data${node}`))}`,
        'replication_factor = 3',
        `rpc_bind_addr = "${HOST}:${3910 + node}"`,
        `rpc_public_addr = "${HOST}:${3910 + node}"`,
        `rpc_secret = "${rpcSecret}"`,
        '[s3_api]',
        `s3_region = "${REGION}"`,
        `api_bind_addr = "${HOST}:${s3.port + node}"`,
      ];
      writeFileSync(fileOf(node), `${lines.join('\n')}\n`, { mode: 0o600 });
      servers.start('node', program, ['-c', fileOf(node), 'server']);
    }
    for (const node of NODES) {
      const address = await garage(node, 'node', 'id', '--quiet');
      for (const other of NODES.slice(0, node)) await garage(other, 'node', 'connect', address);
      await garage(0, 'layout', 'assign', '-z', `zone${node}`, '-c', '100G', address.slice(0, 16));
    }
    await garage(0, 'layout', 'apply', '--version', '1');
    await garage(0, 'key', 'import', '--yes', s3.id, s3.secret);
    await garage(0, 'key', 'allow', '--create-bucket', s3.id);
    await action({ directory, processes, s3 });
  });
}
