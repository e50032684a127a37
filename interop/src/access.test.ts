import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { LabClient } from './clients.js';
import { MixedCluster } from './mixed-cluster.js';
import { PeerCallError } from './peer-error.js';

describe('java client, kontiki server that names its administrators', () => {
  let cluster: MixedCluster;
  let client: LabClient;

  before(async () => {
    const properties = { 'kontiki.access.administrators': 'ops' };
    cluster = await MixedCluster.start({ kinds: ['kontiki'], tls: true, properties });
    client = await cluster.client('java');
  });
  after(() => cluster?.close());

  it('others read and write', async () => {
    assert.equal((await client.call('ioSend', { text: 'a' })).success, true);
    assert.equal((await client.call('send', { text: 'b' })).success, true);
  });

  for (const op of ['pauseElection', 'transfer', 'snapshot']) {
    it(`${op} of others is refused for good`, async () => {
      // The client would retry many times if it treated the denial as transient.
      await assert.rejects(client.call(op, { server: 'm0', timeoutMs: 1_000 }), (error) => {
        assert.ok(error instanceof PeerCallError);
        assert.match(error.details.type, /\.GroupMismatchException$/);
        assert.match(error.details.message ?? '', /client may not act as administrator/);
        return true;
      });
    });
  }
});
