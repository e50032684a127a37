import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { startBoth } from './beside-minio.test-support.js';

const SCRIPT = fileURLToPath(new URL('./testdata/use-minio-admin.py', import.meta.url));
const { sh, addresses } = await startBoth({ MINIO_PROMETHEUS_AUTH_TYPE: 'public' });

test("MinIO's admin client for Python gets the replies that MinIO gives", async () => {
  const run = async (ADDRESS: string) =>
    (await sh('python "$SCRIPT"', { SCRIPT, ADDRESS })).split('\n');
  const [expected, actual] = [await run(addresses.minio), await run(addresses.store)];
  assert.equal(expected.at(-2), 'done');
  assert.deepEqual(actual, expected);
});

test('each public series has the name and the value that it has at MinIO', async () => {
  for (const path of ['v2/metrics/cluster', 'metrics/v3']) {
    const read = async (address: string) => {
      const text = await (await fetch(`http://${address}/minio/${path}`)).text();
      return new Map(
        [...text.matchAll(/^(\w+)\S* (\S+)$/gm)].map(([, name, value]) => [name!, +value!]),
      );
    };
    const [expected, actual] = [await read(addresses.minio), await read(addresses.store)];
    assert.ok(actual.size >= 9);
    for (const [name, value] of actual) {
      // MinIO counts usage only now and then, and its third version leaves out what is 0.
      if (/usage|bucket/.test(name)) continue;
      const wanted = expected.get(name) ?? 0;
      // The two keep different reserves.
      if (name.includes('_capacity_')) assert.ok(wanted > 0 && value > 0, name);
      else assert.equal(value, wanted, name);
    }
  }
});
