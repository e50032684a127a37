import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get as httpGet } from 'node:http';
import { get as httpsGet } from 'node:https';
import { join } from 'node:path';
import { collect } from '../http-client.test-support.js';
import { assertFiles, FILES, writeFiles } from './files.test-support.js';
import { ca, testBothProtocols } from './setting.test-support.js';

testBothProtocols('aws s3 sync, cp and presign', async ({ bucket, folder, run }) => {
  const aws = (...args: string[]) => run('aws', ['s3', ...args]);
  const root = `s3://${bucket}`;
  writeFiles(join(folder, 'up'));
  await aws('mb', root);
  await aws('sync', 'up', `${root}/first`);
  await aws('cp', '--recursive', `${root}/first`, `${root}/second`);
  await aws('sync', `${root}/second`, 'down');
  assertFiles(join(folder, 'down'));
  assert.equal(await aws('sync', 'down', `${root}/second`), '');

  const name = 'dir/a b+c&é%.txt';
  const url = (await aws('presign', `${root}/first/${name}`)).trim();
  const [response] = await once(
    (url.startsWith('https') ? httpsGet : httpGet)(url, { ca }),
    'response',
  );
  assert.deepEqual((await collect(response)).bytes, FILES.get(name));
  await aws('rb', '--force', root);
});
