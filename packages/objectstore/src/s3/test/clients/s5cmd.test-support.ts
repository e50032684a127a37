import assert from 'node:assert/strict';
import { join } from 'node:path';
import { assertFiles } from './files.test-support.js';
import { testEachRoute } from './minio-setting.test-support.js';

testEachRoute('s5cmd', async ({ sh: run, endpoint, folder }) => {
  const sh = (script: string) => run(script, { S3_ENDPOINT_URL: endpoint });
  await sh(`s5cmd mb s3://$BUCKET; s5cmd cp --part-size 5 up/ s3://$BUCKET/a/
    s5cmd cp "s3://$BUCKET/a/*" s3://$BUCKET/b/; s5cmd mv "s3://$BUCKET/b/*" s3://$BUCKET/c/
    s5cmd sync "s3://$BUCKET/c/*" down/`);
  assertFiles(join(folder, 'down'));
  await assert.rejects(sh('s5cmd ls s3://$BUCKET/b/'), /no object found/);
  assert.equal(await sh('s5cmd sync --size-only up/ s3://$BUCKET/a/'), '');
  await sh(`s5cmd pipe --sse AES256 --acl public-read s3://$BUCKET/piped < up/large
    s5cmd cat s3://$BUCKET/piped | cmp - up/large
    curl --fail --silent --cacert $SSL_CERT_FILE "$(s5cmd presign s3://$BUCKET/a/large)" |
      cmp - up/large`);
  assert.match(await sh('s5cmd du "s3://$BUCKET/*"'), /^28400008 bytes in 9 objects/);
  await sh('s5cmd rm "s3://$BUCKET/*"; s5cmd rb s3://$BUCKET');
  await assert.rejects(sh('s5cmd ls s3://$BUCKET'), /NoSuchBucket/);
});
