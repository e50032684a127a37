/** A node that is started as a Compose file starts MinIO, and nginx in front of it. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { after, type TestContext, test } from 'node:test';
import { createCertificateAuthority } from 'kontiki/testing';
import { reservePorts } from '../../../node/ports.js';
import { COMMAND_PATH } from '../../../testing/node-process.js';
import { writeFiles } from './files.test-support.js';
import { isServing, type Shell, shellIn } from './programs.test-support.js';

export const ROOT = { accessKey: 'minioadmin', secretKey: 'minioadmin' };

/** The `EventName` and `Key` of what the webhook `PRIMARY` has received. */
export const delivered: string[] = [];
const webhook = createServer(async (request, response) => {
  const { EventName, Key } = (await json(request)) as { EventName: string; Key: string };
  delivered.push(`${EventName} ${Key}`);
  response.end();
}).listen(0, '127.0.0.1');
await once(webhook, 'listening');
const webhookUrl = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}`;

const home = mkdtempSync(join(tmpdir(), 'kontiki-minio-client-'));
const authority = createCertificateAuthority('S3 tests');
const issued = authority.issue({ commonName: 'nginx', ipAddresses: ['127.0.0.1'] });
const caFile = join(home, 'ca.pem');
writeFileSync(caFile, authority.certificatePem);
writeFileSync(join(home, 'cert.pem'), issued.certificatePem);
writeFileSync(join(home, 'key.pem'), issued.keyPem);

const [nodePorts, proxyPorts] = [await reservePorts(), await reservePorts()];
const s3 = `127.0.0.1:${nodePorts.port + 8}`;
const [proxy, secureProxy] = [`127.0.0.1:${proxyPorts.port}`, `127.0.0.1:${proxyPorts.port + 1}`];
const temporaryPaths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
// As root, nginx looks for a group `nobody`, which not every system has.
const user = process.getuid?.() === 0 ? 'user root;' : '';
// The buffering of requests and responses, which nginx does by default, stays on.
writeFileSync(
  join(home, 'nginx.conf'),
  `${user} daemon off; master_process off; pid nginx.pid; events {}
  http {
    access_log off;
    ${temporaryPaths.map((name) => `${name}_temp_path ${name};`).join(' ')}
    server {
      listen ${proxy};
      listen ${secureProxy} ssl;
      ssl_certificate cert.pem;
      ssl_certificate_key key.pem;
      client_max_body_size 0;
      location / {
        proxy_pass http://${s3};
        proxy_http_version 1.1;
        proxy_set_header Host $http_host;
        proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
        proxy_set_header X-Forwarded-Proto $scheme;
      }
    }
  }`,
);

const servers = shellIn(home, { COMMAND_PATH });
const flags = `--address ${s3} --port ${nodePorts.port} --allow-anonymous-writes`;
export const node = servers.start(`node "$COMMAND_PATH" server data ${flags}`, {
  MINIO_ROOT_USER: ROOT.accessKey,
  MINIO_ROOT_PASSWORD: ROOT.secretKey,
  MINIO_KMS_SECRET_KEY: `my-key:${randomBytes(32).toString('base64')}`,
  MINIO_NOTIFY_WEBHOOK_ENABLE_PRIMARY: 'on',
  MINIO_NOTIFY_WEBHOOK_ENDPOINT_PRIMARY: webhookUrl,
});
await node.until(() => node.output().includes('The object store is ready.'));
const nginx = servers.start('nginx -p "$PWD" -c nginx.conf -e stderr');
await nginx.until(() => isServing(`http://${proxy}/minio/health/ready`));

after(async () => {
  await Promise.all([nginx.stop(), node.stop()]);
  for (const line of node.output().match(/^thread killer:.*/gm) ?? []) console.error(line);
  webhook.close();
  for (const ports of [nodePorts, proxyPorts]) await ports.release();
  rmSync(home, { recursive: true });
});

export interface Trial extends Shell {
  readonly t: TestContext;
  /** In scripts, `$ENDPOINT`. */
  readonly endpoint: string;
  readonly isSecure: boolean;
  /** In scripts, `$BUCKET`. No bucket's name starts with it yet. */
  readonly bucket: string;
  /** The working directory. Its folder `up` has the files of `writeFiles`. */
  readonly folder: string;
}

const ROUTES = [
  ['directly', 'direct', `http://${s3}`],
  ['behind nginx', 'proxied', `http://${proxy}`],
  ['behind nginx with HTTPS', 'secure', `https://${secureProxy}`],
] as const;

export function testEachRoute(title: string, body: (trial: Trial) => Promise<void>): void {
  for (const [route, bucket, endpoint] of ROUTES) {
    test(`${title}, ${route}`, { timeout: 600_000 }, async (t) => {
      const folder = mkdtempSync(join(home, 'trial-'));
      writeFiles(join(folder, 'up'));
      const shell = shellIn(folder, {
        ENDPOINT: endpoint,
        BUCKET: bucket,
        AWS_ACCESS_KEY_ID: ROOT.accessKey,
        AWS_SECRET_ACCESS_KEY: ROOT.secretKey,
        AWS_REGION: 'us-east-1',
        SSL_CERT_FILE: caFile,
        NODE_EXTRA_CA_CERTS: caFile,
      });
      await body({ ...shell, t, endpoint, isSecure: endpoint.startsWith('https'), bucket, folder });
    });
  }
}
