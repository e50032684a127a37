/** Amazon's clients sign in with the tokens of a real Kubernetes API server. */
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import {
  blocks,
  folder,
  portFlags,
  providerPort,
  save,
  serve,
  sh,
} from './sign-on-page.test-support.js';

const API = `https://127.0.0.1:${providerPort}`;
const ROLE = { AWS_ROLE_ARN: 'arn:aws:iam:::role/backup', AWS_WEB_IDENTITY_TOKEN_FILE: 'pod' };

function call(path: string, body?: object): Promise<string> {
  const data = body ? `-H content-type:application/json -d '${JSON.stringify(body)}'` : '';
  const retries = '--retry 120 --retry-delay 1 --retry-all-errors';
  return sh(`curl -fsS ${retries} --cacert ca.crt --oauth2-bearer root ${data} ${API}${path}`);
}

async function saveToken(file: string, name: string, audiences: string[]): Promise<void> {
  const accounts = '/api/v1/namespaces/default/serviceaccounts';
  if (!(await call(accounts)).includes(`"${name}"`)) await call(accounts, { metadata: { name } });
  save(
    file,
    JSON.parse(await call(`${accounts}/${name}/token`, { spec: { audiences } })).status.token,
  );
}

before(async () => {
  await sh(`openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out ca.crt -subj /CN=api \
    -addext subjectAltName=IP:127.0.0.1`);
  save('users.csv', 'root,root,1,system:masters\n');
  const [etcd, peer] = [1, 2].map((offset) => `http://127.0.0.1:${providerPort + offset}`);
  await serve(
    `etcd --listen-client-urls ${etcd} --advertise-client-urls ${etcd} \
      --listen-peer-urls ${peer} --initial-advertise-peer-urls ${peer} \
      --initial-cluster default=${peer}`,
    'ready to serve client requests',
  );
  await serve(
    `kube-apiserver --etcd-servers ${etcd} --secure-port ${providerPort} \
      --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --endpoint-reconciler-type none \
      --tls-cert-file ca.crt --tls-private-key-file key.pem --token-auth-file users.csv \
      --service-account-key-file key.pem --service-account-signing-key-file key.pem \
      --service-account-issuer https://cluster.invalid --authorization-mode RBAC`,
    'Serving securely',
  );
  await call('/readyz');
  await saveToken('token', 'store', []);
  await saveToken('pod', 'backup', ['store']);
  await saveToken('stranger', 'web', ['store']);
  const declared = `${blocks[4]}`.replace('https://kubernetes.default.svc', API);
  save('store.yaml', declared.replace(/\/var\/run\/\S+serviceaccount/g, folder));
  await serve(`${blocks[3]} --bucket dumps ${portFlags}`, 'The object store is ready.');
});

test('aws works with the token of the one service account, for the one audience', async () => {
  assert.match(await sh('aws s3 cp users.csv s3://dumps/a; aws s3 ls dumps', ROLE), / a$/m);
  const withToken = (file: string) =>
    sh('rm -rf .aws; aws s3 ls dumps', { ...ROLE, AWS_WEB_IDENTITY_TOKEN_FILE: file });
  await assert.rejects(withToken('stranger'), /AccessDenied.*default:web/);
  await saveToken('for-api', 'backup', []);
  await assert.rejects(withToken('for-api'), /InvalidIdentityToken/);
});

// In the next two, only the clock by which the client judges its credentials is moved ahead.
test('boto3 renews its session', async () => {
  save(
    'renew.py',
    `import boto3, datetime
session = boto3.Session()
s3, credentials = session.client('s3'), session.get_credentials()
s3.put_object(Bucket='dumps', Key='python', Body=b'text')
first = credentials.token
later = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(minutes=58)
credentials._time_fetcher = lambda: later
print(s3.get_object(Bucket='dumps', Key='python')['Body'].read(), credentials.token != first)`,
  );
  assert.equal(await sh('python renew.py', ROLE), "b'text' True\n");
});

test('the SDK for JavaScript renews its session', async () => {
  save(
    'renew.cjs',
    `const load = require('node:module').createRequire(process.env.BASE);
    const credentials = load('@aws-sdk/credential-provider-web-identity').fromTokenFile();
    const s3 = new (load('@aws-sdk/client-s3').S3)({ credentials });
    const object = { Bucket: 'dumps', Key: 'node' };
    s3.putObject({ ...object, Body: 'text' }).then(async () => {
      const [first, { now }] = [await s3.config.credentials(), Date];
      Date.now = () => first.expiration - 30_000;
      const second = await s3.config.credentials();
      Date.now = now;
      const text = await (await s3.getObject(object)).Body.transformToString();
      console.log(text, first.sessionToken !== second.sessionToken);
    });`,
  );
  assert.equal(await sh('node renew.cjs', { ...ROLE, BASE: import.meta.url }), 'text true\n');
});

test('a store that cannot reach the cluster takes its keys from a file', async () => {
  save('keys.json', await call('/openid/v1/jwks'));
  const keys = { issuer: 'https://cluster.invalid', jwksFile: 'keys.json' };
  const rights = { require: { 'kubernetes.io.namespace': 'default' }, policies: ['readonly'] };
  save(
    'more.json',
    JSON.stringify({ providers: [{ name: 'far', clientId: 'store', ...keys, ...rights }] }),
  );
  const explain = 'kontiki-objectstore idp explain stranger --role far';
  assert.match(await sh(`kontiki-objectstore declare more.json; ${explain}`), /^Accepted/m);
  await assert.rejects(sh(`kontiki-objectstore idp remove far; ${explain}`), /^Refused/m);
});
