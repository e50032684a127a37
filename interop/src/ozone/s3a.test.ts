import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { makeCertificates } from '../certificates.js';
import { Lab, MIB } from './lab.js';

/** The flags of a node that serves HTTPS, and the options of a JVM that trusts it. */
async function https(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-s3a-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const files = makeCertificates(folder, ['s3']).get('s3')?.files;
  assert.ok(files);
  const store = join(folder, 'trust.p12');
  const keystore = ['-keystore', store, '-storepass', 'password'];
  await promisify(execFile)('keytool', [
    '-importcert',
    '-noprompt',
    '-file',
    files.tlsCa,
    ...keystore,
  ]);
  return {
    flags: ['--https-cert', files.tlsCert, '--https-key', files.tlsKey],
    jvmOptions: [
      `-Djavax.net.ssl.trustStore=${store}`,
      '-Djavax.net.ssl.trustStorePassword=password',
    ],
  };
}

describe("Hadoop's S3A against the S3 gateway", () => {
  for (const scheme of ['http', 'https']) {
    it(`puts, moves, gets and removes a directory over ${scheme}`, async (t) => {
      const { flags, jvmOptions } =
        scheme === 'https' ? await https(t) : { flags: [], jvmOptions: [] };
      const lab = await Lab.start(1, ['--bucket', 'data', ...flags]);
      t.after(() => lab.close());
      const properties = {
        'fs.s3a.endpoint': `${scheme}://127.0.0.1:${lab.cluster.nodes[0]?.s3Port}`,
        'fs.s3a.endpoint.region': 'us-east-1',
        'fs.s3a.path.style.access': true,
        // The default providers would also ask for the machine's metadata.
        'fs.s3a.aws.credentials.provider': 'org.apache.hadoop.fs.s3a.SimpleAWSCredentialsProvider',
        'fs.s3a.access.key': lab.cluster.credentials.id,
        'fs.s3a.secret.key': lab.cluster.credentials.secret,
        'fs.s3a.multipart.size': '5M',
        'fs.s3a.multipart.threshold': '5M',
      };
      const fs = (...args: string[]) => lab.run('s3a', args, { properties, jvmOptions });
      const [source, copy, { bytes }] = [lab.path(), lab.path(), lab.file(11 * MIB)];
      mkdirSync(join(source, 'empty'), { recursive: true });
      writeFileSync(join(source, 'large'), bytes);
      writeFileSync(join(source, 'small é'), 'hello');

      await fs('-put', source, 's3a://data/first');
      await fs('-mv', 's3a://data/first', 's3a://data/second');
      assert.ok((await lab.store.getBytes('data', 'second/large')).equals(bytes));
      await fs('-get', 's3a://data/second', copy);
      assert.ok(readFileSync(join(copy, 'large')).equals(bytes));
      assert.equal(readFileSync(join(copy, 'small é'), 'utf8'), 'hello');
      await fs('-rm', '-r', '-skipTrash', 's3a://data/second');
      assert.equal((await lab.store.getBucket('data')).keyCount, 0);
    });
  }
});
