import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { assertFiles } from './files.test-support.js';
import { ROOT, testEachRoute } from './minio-setting.test-support.js';

testEachRoute('s3cmd', async ({ sh, endpoint, isSecure, folder }) => {
  const { host } = new URL(endpoint);
  const settings = [
    `host_base = ${host}`,
    `host_bucket = ${host}`,
    `use_https = ${isSecure}`,
    `signurl_use_https = ${isSecure}`,
    `access_key = ${ROOT.accessKey}`,
    `secret_key = ${ROOT.secretKey}`,
  ];
  writeFileSync(join(folder, '.s3cfg'), ['[default]', ...settings].join('\n'));
  const curl = 'curl --silent --cacert $SSL_CERT_FILE';
  const status = (key: string) =>
    sh(`${curl} -o /dev/null -w %{http_code} $ENDPOINT/$BUCKET/${key}`);
  await sh(`s3cmd mb s3://$BUCKET; s3cmd sync --multipart-chunk-size-mb 5 up/ s3://$BUCKET/a/
    s3cmd cp --recursive s3://$BUCKET/a/ s3://$BUCKET/b/
    s3cmd mv --recursive s3://$BUCKET/b/ s3://$BUCKET/c/; s3cmd sync s3://$BUCKET/c/ down/`);
  assertFiles(join(folder, 'down'));
  assert.equal(await sh('s3cmd ls s3://$BUCKET/b/'), '');
  await sh('s3cmd setacl --acl-public s3://$BUCKET/a/large');
  assert.equal(await status('a/large'), '200');
  await sh(`s3cmd modify --add-header Cache-Control:no-cache s3://$BUCKET/a/large
    s3cmd mv s3://$BUCKET/a/large s3://$BUCKET/moved`);
  assert.match(await sh(`${curl} --head $ENDPOINT/$BUCKET/moved`), /^cache-control: no-cache/im);
  assert.match(await sh('s3cmd info s3://$BUCKET/moved'), /\*anon\*: READ/);
  await sh('s3cmd setacl --acl-private s3://$BUCKET/moved');
  assert.equal(await status('moved'), '403');
  await sh(`${curl} --fail "$(s3cmd signurl s3://$BUCKET/moved +600)" | cmp - up/large`);
  await sh(`s3cmd put --server-side-encryption up/large s3://$BUCKET/sealed
    s3cmd modify --mime-type text/plain s3://$BUCKET/sealed
    s3cmd get s3://$BUCKET/sealed - | cmp - up/large; s3cmd expire --expiry-days 3 s3://$BUCKET`);
  assert.match(await sh('s3cmd info s3://$BUCKET'), /expire in '3' day/);
  await sh('s3cmd rb --recursive --force s3://$BUCKET');
  await assert.rejects(sh('s3cmd ls s3://$BUCKET'), /NoSuchBucket/);
});
