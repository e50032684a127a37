import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { testEachRoute } from './minio-setting.test-support.js';

testEachRoute("OpenTofu's S3 backend", async ({ sh: run, endpoint, bucket, folder }) => {
  const sh = (script: string) => run(script, { CHECKPOINT_DISABLE: '1', TF_INPUT: '0' });
  const curl = `curl --fail --silent --cacert $SSL_CERT_FILE --aws-sigv4 aws:amz:us-east-1:s3 \
    --user $AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY -H x-amz-content-sha256:UNSIGNED-PAYLOAD`;
  // `terraform_data` is built in, so no provider is downloaded.
  writeFileSync(
    join(folder, 'main.tf'),
    `terraform {
      backend "s3" {
        bucket = "${bucket}"
        key = "state"
        encrypt = true
        use_lockfile = true
        use_path_style = true
        endpoints = { s3 = "${endpoint}", sts = "${endpoint}", iam = "${endpoint}" }
        skip_credentials_validation = true
        skip_requesting_account_id = true
        skip_metadata_api_check = true
      }
    }
    variable "text" {}
    resource "terraform_data" "one" { input = var.text }
    output "text" { value = terraform_data.one.output }`,
  );
  const apply = (text: string) => sh(`tofu apply -no-color -auto-approve -var text=${text}`);
  await sh(`${curl} -X PUT $ENDPOINT/$BUCKET; tofu init`);
  await apply('first');
  const headers = await sh(`${curl} --head $ENDPOINT/$BUCKET/state`);
  assert.match(headers, /^x-amz-server-side-encryption: AES256/im);
  await sh(`${curl} -X PUT --data '{"ID":"other"}' $ENDPOINT/$BUCKET/state.tflock`);
  await assert.rejects(apply('second'), /Error acquiring the state lock/);
  await sh('tofu force-unlock -force other');
  await apply('third');
  assert.equal(await sh('rm -r .terraform; tofu init >&2; tofu output -raw text'), 'third');
});
