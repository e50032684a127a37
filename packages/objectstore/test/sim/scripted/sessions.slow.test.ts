/** What a sign-in and an undeletion may not do, whatever runs beside them (O-150b, O-151). */
import assert from 'node:assert/strict';
import { createSession } from '#src/client/access/sessions.js';
import { planUndeletion } from '#src/client/keys/undeletion.js';
import { S3_VOLUME } from '#src/model/namespace.js';
import { BUCKET } from './objects.js';
import { scripted } from './scripted.js';

const { S3Endpoint } = await import('../workload/endpoints.js');
const ref = { volume: S3_VOLUME, bucket: BUCKET };
/** Inline, in a pack, and in a file of its own. */
const SIZES = [10, 20_000, 600_000];

/** The simulator has no provider, so this records what the leader would after a verification. */
async function signIn({ om, runtime }, name) {
  const provider = { name, configUrl: 'https://a.example', clientId: 'c', claim: 'c' };
  const { revision } = await om.call('putProvider', { provider });
  const untilMs = Math.floor(runtime.clock.wallTimeMs()) + 3_600_000;
  const times = { untilMs, pausesMs: untilMs, tokenExpiresMs: untilMs };
  const token = {
    provider: name,
    revision,
    issuer: 'i',
    subject: 's',
    name,
    claims: {},
    secret: name,
    ...times,
  };
  const { id, serial } = await om.call('recordSignIn', {
    ...token,
    issuedMs: 1,
    claimed: ['readwrite'],
  });
  const endings = {
    claims: ['recordSignIn', { ...token, issuedMs: 2, claimed: [] }],
    disabled: ['changeManagedKey', { id, isDisabled: true }],
    narrowed: ['putProvider', { provider: { ...provider, require: { sub: 'other' } } }],
    removed: ['removeProvider', { name }],
  };
  const session = createSession(
    { id, serial, secret: name },
    { expiresMs: untilMs },
    runtime.random,
  );
  return { session, end: () => om.call(...endings[name]) };
}

scripted('no ended session commits a write, through any gateway', { nodes: 3 }, async (cluster) => {
  await cluster.startAll();
  await cluster.objects.fill('key', 1);
  const { run, client, nodes } = cluster;
  for (const name of ['claims', 'disabled', 'narrowed', 'removed']) {
    const { session, end } = await signIn(client.cluster, name);
    const stored = async () =>
      (await client.cluster.om.call('listKeys', { ...ref, prefix: name, limit: 1000 })).items;
    const working = new Set();
    let hasEnded = false;
    const writers = nodes.flatMap(({ machine }) =>
      SIZES.map(async (size) => {
        const gateway = new S3Endpoint(run, client, machine, session);
        for (let n = 0; ; n++) {
          const isLate = hasEnded;
          const key = `${BUCKET}/${name}-${machine.host}-${size}-${n}`;
          if (!(await gateway.putUnless(key, Buffer.alloc(size), 'InvalidAccessKeyId'))) return;
          assert.ok(!isLate, `${key} was begun after its session had ended`);
          working.add(gateway);
        }
      }),
    );
    const written = Promise.allSettled(writers);
    while (working.size < writers.length) await Promise.race([run.sleep(5), ...writers]);
    await end();
    hasEnded = true;
    const atEnd = await stored();
    await written;
    assert.equal(
      (await stored()).length,
      atEnd.length,
      `${name}: an upload in flight has committed`,
    );
    await Promise.all(writers);
  }
});

scripted(
  'an undeletion removes no object that was uploaded meanwhile',
  { nodes: 1 },
  async (cluster, node) => {
    await node.start();
    await cluster.objects.fill('key', 1);
    const {
      store,
      client: {
        cluster: { om },
      },
    } = cluster;
    await store.updateBucket(BUCKET, { set: { versioning: 'enabled' } });
    for (const key of ['a', 'b']) await store.put(BUCKET, key, 'old');
    await store.updateBucket(BUCKET, { set: { versioning: 'suspended' } });
    for (const key of ['a', 'b']) await store.delete(BUCKET, key);
    const { markers } = planUndeletion(await om.call('listVersions', { ...ref, limit: 10 }));
    await store.put(BUCKET, 'b', 'new');
    await om.call('deleteKeys', { ...ref, keys: [...markers.values()].flat() });
    assert.equal(
      `${await store.getBytes(BUCKET, 'a')} ${await store.getBytes(BUCKET, 'b')}`,
      'old new',
    );
  },
);
