/** The table of MinIO's extensions, against a real MinIO and the store. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MINIO_EXTENSIONS } from '../../minio-extensions.js';
import { SAMPLES, trySample } from '../extension-samples.test-support.js';
import { HttpClient } from '../http-client.test-support.js';
import { startBoth } from './beside-minio.test-support.js';

const { addresses } = await startBoth();
const credentials = { accessKeyId: 'my-admin', secretAccessKey: 'my-password' };
const [minio, store] = [addresses.minio, addresses.store].map(
  (address) => new HttpClient(Number(address.split(':')[1]), credentials),
);

for (const { name, treatment } of MINIO_EXTENSIONS) {
  test(`${name} is ${treatment}`, async () => {
    for (const sample of SAMPLES[name]) {
      for (const isVersioned of treatment === 'honoured' ? [false, true] : [false]) {
        const [ours, theirs] = [
          await trySample(store, sample, isVersioned),
          await trySample(minio, sample, isVersioned),
        ];
        if (treatment !== 'refused') assert.deepEqual(ours, theirs, `${sample[1]} ${isVersioned}`);
        else assert.deepEqual([ours.status, ours.after], [501, theirs.before], sample[1]);
      }
    }
  });
}
