/** A real MinIO and a node of this store, started alike, for clients that compare the two. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { reservePorts } from '../../../node/ports.js';
import { COMMAND_PATH } from '../../../testing/node-process.js';
import { isServing, shellIn, type Variables } from './programs.test-support.js';

export async function startBoth(variables: Variables = {}) {
  const home = mkdtempSync(join(tmpdir(), 'kontiki-beside-minio-'));
  const [ours, theirs] = [await reservePorts(), await reservePorts()];
  const addresses = { minio: `127.0.0.1:${theirs.port}`, store: `127.0.0.1:${ours.port + 8}` };
  const shell = shellIn(home, {
    COMMAND_PATH,
    MINIO_ROOT_USER: 'my-admin',
    MINIO_ROOT_PASSWORD: 'my-password',
    MINIO_UPDATE: 'off',
    MINIO_BROWSER: 'off',
    ...variables,
  });
  const flags = `--address ${addresses.store} --port ${ours.port}`;
  const minio = shell.start(`minio server minio-data --address ${addresses.minio}`);
  const node = shell.start(`node "$COMMAND_PATH" server store-data ${flags}`);
  after(async () => {
    await Promise.all([minio.stop(), node.stop()]);
    for (const ports of [ours, theirs]) await ports.release();
    rmSync(home, { recursive: true });
  });
  await minio.until(() => isServing(`http://${addresses.minio}/minio/health/cluster`));
  await node.until(() => node.output().includes('The object store is ready.'));
  return { ...shell, addresses, nodeAddress: `127.0.0.1:${ours.port}` };
}
