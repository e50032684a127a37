/** MinIO, SeaweedFS and Garage as targets: `npm run test:s3-clients -- site-targets`. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'kontiki/internal';
import { findFreePorts } from 'kontiki/testing';
import { clientOf, ROOT, VARIABLES } from '../../minio/test/content.test-support.js';
import {
  type Background,
  type Shell,
  shellIn,
} from '../../s3/test/clients/programs.test-support.js';
import { checkService, type Service } from './service-checks.test-support.js';

type Started = Pick<Service, 'credentials' | 'region'> & { readonly server: Background };
type Start = (shell: Shell, folder: string, ports: readonly number[]) => Promise<Started>;

const succeeds = (call: Promise<unknown>): Promise<boolean> =>
  call.then(
    () => true,
    () => false,
  );

/** S3 is on the first port. */
const serviceOf = (start: Start) => async (): Promise<Service> => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-target-'));
  const ports = await findFreePorts(8);
  const { server, ...rest } = await start(shellIn(folder), folder, ports);
  const close = async (): Promise<void> => {
    await server.stop();
    rmSync(folder, { recursive: true });
  };
  return { ...rest, endpoint: `http://127.0.0.1:${ports[0]}`, [Symbol.asyncDispose]: close };
};

async function withBucket(server: Background, port: number | undefined): Promise<Started> {
  const s3 = clientOf(`http://127.0.0.1:${port}`);
  await server.until(() => succeeds(s3.createBucket({ Bucket: 'plain' })));
  await server.until(() =>
    succeeds(s3.putObject({ Bucket: 'plain', Key: 'ready', Body: 'x'.repeat(9999) })),
  );
  return { server, credentials: ROOT, region: 'us-east-1' };
}

const minio: Start = ({ start }, _, [port]) => {
  const quiet = { MINIO_UPDATE: 'off', MINIO_CALLHOME_ENABLE: 'off', MINIO_BROWSER: 'off' };
  return withBucket(
    start(`minio server data --address 127.0.0.1:${port}`, { ...VARIABLES, ...quiet }),
    port,
  );
};

const seaweed: Start = ({ start }, folder, ports) => {
  const credentials = [{ accessKey: ROOT.id, secretKey: ROOT.secret }];
  const identities = [
    { name: 'root', credentials, actions: ['Admin', 'Read', 'Write', 'List', 'Tagging'] },
  ];
  writeFileSync(join(folder, 's3.json'), JSON.stringify({ identities }));
  const listeners = ['s3', 'master', 'volume', 'filer'].map(
    (role, at) => `-${role}.port=${ports[2 * at]} -${role}.port.grpc=${ports[2 * at + 1]}`,
  );
  const flags = [
    '-dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -s3 -s3.config=s3.json -s3.port.iceberg=0',
    '-master.telemetry=false -master.volumeSizeLimitMB=100',
    '-volume.max=100 -volume.preStopSeconds=0',
  ];
  return withBucket(start(`weed server ${[...flags, ...listeners].join(' ')}`), ports[0]);
};

const garage: Start = async ({ sh, start }, folder, [port, rpcPort]) => {
  const config = `metadata_dir = "meta"
data_dir = "data"
replication_factor = 1
rpc_bind_addr = "127.0.0.1:${rpcPort}"
rpc_public_addr = "127.0.0.1:${rpcPort}"
rpc_secret = "${'1'.repeat(64)}"
[s3_api]
s3_region = "garage"
api_bind_addr = "127.0.0.1:${port}"`;
  writeFileSync(join(folder, 'garage.toml'), config);
  const env = { GARAGE_CONFIG_FILE: 'garage.toml' };
  const credentials = { id: `GK${'2'.repeat(24)}`, secret: '3'.repeat(64) };
  const server = start('garage server', env);
  await server.until(() => succeeds(sh('garage status', env)));
  await sh(
    `garage layout assign -z here -c 1G "$(garage node id -q | cut -d@ -f1)"
    garage layout apply --version 1
    garage key import --yes ${credentials.id} ${credentials.secret}
    garage bucket create plain
    garage bucket allow --read --write plain --key ${credentials.id}`,
    env,
  );
  return { server, credentials, region: 'garage' };
};

checkService('MinIO', true, serviceOf(minio));
checkService('SeaweedFS', true, serviceOf(seaweed));
checkService('Garage', false, serviceOf(garage));
