/** Writes whose clients disconnect while the gateway waits for the OM. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { ARN, keyPolicy } from '../../../model/access/policies.test-support.js';
import { S3_VOLUME } from '../../../model/namespace.js';
import { GROUP_LEVEL } from '../../../rpc/api/om-api.js';
import { noLeader, retrying } from '../../../rpc/control/stall.test-support.js';
import { CommitGroups } from '../../commit-groups.js';
import { digest, HttpClient, texts } from '../http-client.test-support.js';
import { eventually, type TestStore, x } from '../store.test-support.js';

interface Write {
  /** The call to the OM that fails until the client has left. */
  readonly stalled: string;
  readonly line: string;
  readonly body?: string;
  readonly headers?: Record<string, string>;
  /** The level that the OM reports. */
  readonly level?: number;
}

export function describeDepartures(store: TestStore): void {
  const { alice } = store;

  /** Sends a request, disconnects during a stall, runs `later`, and then ends the stall. */
  async function abandon(
    write: Write,
    later: () => Promise<unknown>,
    sender = alice,
  ): Promise<void> {
    const { stalled, line, body = '', headers = {}, level } = write;
    let [isStalled, hasWaited, hasEnded] = [true, false, false];
    const om = retrying(store.om, async ({ method }, pass) => {
      if (isStalled && method === stalled) {
        hasWaited = true;
        throw noLeader();
      }
      const result = await pass();
      return level && method === 'lookup' ? { ...(result as object), level } : result;
    });
    await using gateway = await store.gateway({ om, accessLog: () => (hasEnded = true) });
    const [method, target] = line.split(' ');
    const client = new HttpClient(gateway.port, sender.credentials);
    using wire = await client.begin(method!, target!, { body, headers });
    wire.socket.write(body);
    await eventually('the request waits', () => hasWaited);
    wire.socket.destroy();
    await eventually('the client has left', () => gateway.metric('connections') === 0);
    await later();
    isStalled = false;
    await eventually('the request has ended', () => hasEnded);
  }

  const md5Of = (body: string) => ({
    'content-md5': Buffer.from(digest('md5', body), 'hex').toString('base64'),
  });
  const tagging = x('Tagging', x('TagSet', x('Tag', x('Key', 'old'), x('Value', 'yes'))));
  const deletion = x('Delete', x('Object', x('Key', 'k')));
  const writes: Record<string, (b: string) => Write | Promise<Write>> = {
    'DeleteObject before its lookup': (b) => ({ stalled: 'lookup', line: `DELETE ${b}/k` }),
    DeleteObject: (b) => ({ stalled: 'deleteKeys', line: `DELETE ${b}/k` }),
    DeleteObjects: (b) => ({
      stalled: 'deleteKeys',
      line: `POST ${b}?delete`,
      body: deletion,
      headers: md5Of(deletion),
    }),
    PutObject: (b) => ({ stalled: 'commitKeys', line: `PUT ${b}/k`, body: 'abandoned' }),
    'PutObject during an upgrade': (b) => ({
      stalled: 'commitKey',
      line: `PUT ${b}/k`,
      body: 'abandoned',
      level: GROUP_LEVEL - 1,
    }),
    PutObjectTagging: (b) => ({ stalled: 'updateKey', line: `PUT ${b}/k?tagging`, body: tagging }),
    async CopyObject(b) {
      await alice.put(`${b}/source`, 'abandoned');
      const headers = { 'x-amz-copy-source': `${b}/source` };
      return { stalled: 'copyKey', line: `PUT ${b}/k`, headers };
    },
    async CompleteMultipartUpload(b) {
      const [id] = texts((await alice.expect(200, `POST ${b}/k?uploads`)).text, 'UploadId');
      const { headers } = await alice.put(`${b}/k?partNumber=1&uploadId=${id}`, 'abandoned');
      const part = x('Part', x('PartNumber', 1), x('ETag', headers.etag!));
      const body = x('CompleteMultipartUpload', part);
      return { stalled: 'completeMultipartUpload', line: `POST ${b}/k?uploadId=${id}`, body };
    },
  };

  describe('departures', () => {
    for (const [name, writeIn] of Object.entries(writes)) {
      it(`S3-64a: an abandoned ${name} leaves a later version alone`, async () => {
        const b = await store.bucket();
        await alice.put(`${b}/k`, 'older');
        await abandon(await writeIn(b), () => alice.put(`${b}/k`, 'newer'));
        const { text, headers } = await alice.get(`${b}/k`);
        assert.deepEqual([text, headers['x-amz-tagging-count']], ['newer', undefined]);
      });
    }

    it('S3-64a: an abandoned change of a bucket leaves a later one alone', async () => {
      const b = await store.bucket();
      const write = { stalled: 'updateBucket', line: `DELETE ${b}?tagging` };
      await abandon(write, () => alice.expect(204, `PUT ${b}?tagging`, { body: tagging }));
      await alice.get(`${b}?tagging`);
    });

    it('S3-64a: an abandoned call of the admin API leaves a later one alone', async () => {
      const root = await store.createKey({ user: 'admin', isAdmin: true });
      const line = 'PUT /minio/admin/v3/add-canned-policy?name=abandoned';
      const policyOf = (Effect: string) =>
        keyPolicy({ Effect, Action: 's3:GetObject', Resource: `${ARN}*` });
      const write = { stalled: 'putPolicy', line, body: policyOf('Allow') };
      await abandon(write, () => root.expect(200, line, { body: policyOf('Deny') }), root);
      assert.match((await store.om.call('getPolicy', { name: 'abandoned' })).text, /Deny/);
    });

    for (const lost of ['request', 'reply'] as const) {
      it(`O-38c: a group whose ${lost} is lost waits only for the clients that stay`, async () => {
        const b = await store.bucket();
        const leaver = { isGone: false };
        const om = retrying(store.om, async (_request, pass) => {
          if (leaver.isGone) return await pass();
          if (lost === 'reply') await pass();
          leaver.isGone = true;
          await alice.put(`${b}/left`, 'newer');
          throw noLeader();
        });
        const groups = new CommitGroups(om, nodeRuntime().timers);
        const empty = { volume: S3_VOLUME, bucket: b.slice(1), data: { size: 0, blocks: [] } };
        const commit = (key: string, client: typeof leaver) =>
          groups.commit({ ...empty, key, owner: 'alice', etag: key }, GROUP_LEVEL, client).then(
            ({ etag }) => etag,
            ({ reason }) => reason,
          );
        const all = [commit('left', leaver), commit('stayed', { isGone: false })];
        const outcomes = await Promise.all(all);
        assert.equal((await alice.get(`${b}/left`)).text, 'newer');
        await alice.get(`${b}/stayed`);
        assert.deepEqual(outcomes, [lost === 'reply' ? 'left' : 'Unavailable', 'stayed']);
      });
    }
  });
}
