/** What the tests of outside clients share. `npm run test:s3-clients` installs and runs them. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { bothEndpoints } from '../endpoints.test-support.js';
import { startTestStore } from '../store.test-support.js';

export const store = await startTestStore();
const endpoints = await bothEndpoints(store);
const home = mkdtempSync(join(tmpdir(), 'kontiki-s3-client-'));
export const caFile = join(home, 'ca.pem');
export const { ca } = endpoints;
writeFileSync(caFile, ca);

after(async () => {
  await endpoints.close();
  await store.close();
  rmSync(home, { recursive: true });
});

export interface Trial {
  readonly endpoint: string;
  /** A name that no bucket has yet. */
  readonly bucket: string;
  /** The working directory of the client. */
  readonly folder: string;
  /** Runs a program of the client, with no settings but the endpoint, the keys and the CA. */
  run(program: string, args: readonly string[], env?: Record<string, string>): Promise<string>;
}

export function testBothProtocols(title: string, body: (trial: Trial) => Promise<void>): void {
  for (const [protocol, endpoint] of Object.entries(endpoints.urls)) {
    test(`${title}, over ${protocol}`, { timeout: 600_000 }, async () => {
      const folder = mkdtempSync(join(home, 'trial-'));
      const basics = {
        HOME: home,
        LC_ALL: 'C.UTF-8',
        AWS_ACCESS_KEY_ID: store.credentials.accessKeyId,
        AWS_SECRET_ACCESS_KEY: store.credentials.secretAccessKey,
        AWS_DEFAULT_REGION: 'us-east-1',
        AWS_ENDPOINT_URL: endpoint,
        AWS_CA_BUNDLE: caFile,
        AWS_EC2_METADATA_DISABLED: 'true',
      };
      const run: Trial['run'] = async (program, args, env) => {
        const path = join(process.env['CLIENT_BIN'] ?? '', program);
        const options = { cwd: folder, env: { ...basics, ...env } };
        return (await promisify(execFile)(path, args, options)).stdout;
      };
      await body({ endpoint, bucket: `over-${protocol.toLowerCase()}`, folder, run });
    });
  }
}
