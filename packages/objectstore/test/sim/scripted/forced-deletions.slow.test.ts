/** What `x-minio-force-delete` removes, while others write and the OM's leader fails. */
import assert from 'node:assert/strict';
import { S3_VOLUME } from '#src/model/namespace.js';
import { scripted } from './scripted.js';

const { S3Endpoint } = await import('../workload/endpoints.js');
const BUCKET = 'versions';
/** All but the first begin like it. `doc/` is a folder, which keeps `doc` from being deleted. */
const KEYS = ['do', 'doc', 'doc/inner', 'doc.old', 'doc.old2', 'docs'];

interface Span {
  readonly key: string;
  readonly beganMs: number;
  readonly endedMs: number;
}

/** The invariant, from the clients' own records. A request without a reply never ends. */
function judge(versions: Map<string, Span>, deletions: (Span & { status?: number })[], left) {
  for (const [id, { key, beganMs, endedMs }] of versions) {
    const own = deletions.filter((one) => one.key === key && one.status !== 501);
    if (own.some((one) => one.status === 204 && endedMs <= one.beganMs)) {
      assert.ok(!left.has(id), `the version ${id} of ${key} has outlived a forced deletion`);
    } else if (own.every((one) => one.endedMs <= beganMs)) {
      assert.ok(left.has(id), `the version ${id} of ${key} is gone, and nobody has deleted it`);
    }
  }
}

scripted(
  'a forced deletion takes all versions of its key, and no other',
  { nodes: 3 },
  async (cluster) => {
    await cluster.startAll();
    const { run, client, nodes, store } = cluster;
    const { om } = client.cluster;
    const ref = { volume: S3_VOLUME, bucket: BUCKET };
    await om.call('createBucket', {
      ...ref,
      owner: 'admin',
      layout: 'flat',
      settings: { versioning: 'enabled' },
    });
    const versions = new Map<string, Span>();
    const deletions: (Span & { status?: number })[] = [];
    const write = async (key: string): Promise<void> => {
      const beganMs = run.nowMs;
      const isMarker = run.random.chance(20);
      const { versionId } = isMarker
        ? (await om.call('deleteKeys', { ...ref, keys: [{ key }], owner: 'admin' })).results[0]!
        : await store.put(BUCKET, key, 'x');
      versions.set(versionId!, { key, beganMs, endedMs: run.nowMs });
    };
    const check = async (): Promise<void> => {
      const [known, asked] = [new Map(versions), [...deletions]];
      const { items } = await om.call('listVersions', { ...ref, limit: 1000 });
      judge(known, asked, new Set(items.map(({ versionId }) => versionId)));
    };
    for (const key of KEYS) await write(key);
    for (let round = 0; round < 12; round++) {
      const key = KEYS[round % KEYS.length]!;
      for (const one of [...KEYS, key, key]) await write(one);
      const gateway = new S3Endpoint(run, client, run.random.pick(nodes)!.machine);
      const beganMs = run.nowMs;
      const deleting = gateway.forceDelete(`${BUCKET}/${key}`).catch(() => undefined);
      if (round % 4 === 3) {
        const { leaderId } = await om.call('getMembers', {});
        const { machine } = nodes.find((one) => one.machine.node?.id === leaderId)!;
        run.isCalm = false;
        machine.losePower();
        await run.sleep(1500);
        machine.release();
        machine.hold();
        assert.ok(await run.until(() => machine.isReady, 60_000));
      } else if (round % 4 === 1) await write(key);
      const status = await deleting;
      deletions.push({ key, beganMs, endedMs: status ? run.nowMs : Infinity, status });
      if (key === 'doc' && status) assert.equal(status, 501);
      await check();
    }
    assert.ok(deletions.filter(({ status }) => status === 204).length >= 6);
  },
);
