import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { describe, it, type TestContext } from 'node:test';
import type { WaitingEvent } from '../../../rpc/api/protection-api.js';
import { texts } from '../http-client.test-support.js';
import { eventually, type TestStore, x } from '../store.test-support.js';

interface Message {
  readonly Records: { eventName: string; s3: { object: { key: string; size?: number } } }[];
}

export function describeEvents(store: TestStore): void {
  const { alice, bob, client } = store;
  const rules = (name: string, ...more: string[]) =>
    x(
      'NotificationConfiguration',
      x('QueueConfiguration', x('Queue', `arn:minio:sqs::${name}:webhook`), ...more),
    );

  const { admin } = client;
  const statusOf = async (name: string) =>
    (await admin.listWebhooks()).find((one) => one.name === name);
  /** Adds a webhook that refuses the keys `*.bad`. Returns the names and keys that it takes. */
  async function receiver(t: TestContext, name: string): Promise<string[]> {
    const taken: string[] = [];
    const server = createServer(async (request, response) => {
      const { eventName, s3 } = ((await json(request)) as Message).Records[0]!;
      const isRefused = s3.object.key.endsWith('.bad');
      if (!isRefused) taken.push(`${eventName} ${s3.object.key}`);
      response.writeHead(isRefused ? 400 : 200).end();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    await admin.putWebhook({ name, url });
    t.after(async () => {
      await admin.removeWebhook(name, { dropsBacklog: true });
      server.close().closeAllConnections();
    });
    return taken;
  }

  describe('events', () => {
    it('S3-81: sends other keys past those that are refused, which can be dropped', async (t) => {
      const taken = await receiver(t, 'picky');
      const b = await store.bucket();
      const name = b.slice(1);
      await alice.put(`${b}?notification`, rules('picky', x('Event', 's3:ObjectCreated:*')));
      await Promise.all(
        Array.from({ length: 300 }, (_, n) => client.put(name, `${n % 60}.bad`, '')),
      );
      await client.put(name, 'good', '');
      await eventually('it is confirmed', async () => (await statusOf('picky'))?.backlog === 300);
      assert.deepEqual(taken, ['s3:ObjectCreated:Put good']);
      let waiting: WaitingEvent[] = [];
      // The first attempts of different keys end in any order.
      await eventually('each key has failed', async () => {
        waiting = [];
        for await (const event of admin.listWaitingEvents('picky')) waiting.push(event);
        return waiting.every(({ failure }) => failure !== undefined);
      });
      assert.deepEqual(
        waiting.map(({ failure }) => failure?.reason),
        Array(300).fill('it answers with the status 400'),
      );
      const sequences = waiting.map(({ sequence }) => sequence);
      assert.equal(await admin.dropEvents('picky', [...sequences, ...sequences, 0]), 300);
      const { backlog, dropped } = (await statusOf('picky'))!;
      assert.deepEqual([backlog, dropped], [0, 300]);
    });

    it("S3-81a: sends MinIO's record by its ARN, and Amazon's by a declared rule", async (t) => {
      const taken = await receiver(t, 'both');
      const b = await store.bucket();
      const notifications = [{ webhook: 'both', events: ['s3:ObjectCreated:*'], prefix: 'd' }];
      await admin.declare({ buckets: [{ name: b.slice(1), owner: 'alice', notifications }] });
      const added = [
        ['m', 'arn:minio:sqs::both:webhook'],
        ['a', 'arn:aws:sqs:us-east-1:1:both'],
      ].map(([prefix = '', arn = '']) => {
        const filter = x('S3Key', x('FilterRule', x('Name', 'prefix'), x('Value', prefix)));
        const parts = [x('Queue', arn), x('Event', 's3:ObjectCreated:*'), x('Filter', filter)];
        return x('QueueConfiguration', ...parts);
      });
      const { text } = await alice.get(`${b}?notification`);
      await alice.put(`${b}?notification`, text.replace(/(?=<\/Notif)/, added.join('')));
      for (const key of ['a/1', 'd/1', 'm/1']) await alice.put(`${b}/${key}`);
      await eventually('all have arrived', () => taken.length === 3);
      assert.deepEqual(taken.sort(), [
        'ObjectCreated:Put a/1',
        'ObjectCreated:Put d/1',
        's3:ObjectCreated:Put m%2F1',
      ]);
    });

    it('S3-81: delivers them in order, and refuses a change beyond the backlog', async (t) => {
      const seen: string[] = [];
      let status = 500;
      const server = createServer(async (request, response) => {
        const [{ eventName, s3 }] = ((await json(request)) as Message).Records as [
          Message['Records'][0],
        ];
        if (status === 200)
          seen.push(
            `${request.headers.authorization} ${eventName} ${s3.object.key} ${s3.object.size}`,
          );
        response.writeHead(status).end();
      });
      await once(server.listen(0, '127.0.0.1'), 'listening');
      t.after(() => server.close().closeAllConnections());
      const b = await store.bucket();
      const filter = x('Filter', x('S3Key', x('FilterRule', x('Name', 'prefix'), x('Value', 'a'))));
      const body = rules(
        'hook',
        x('Event', 's3:ObjectCreated:*'),
        x('Event', 's3:ObjectRemoved:*'),
        filter,
      );
      await alice.expect('400 InvalidArgument', `PUT ${b}?notification`, { body });
      const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
      await client.admin.putWebhook({
        name: 'hook',
        url,
        token: 'T',
        maxBacklog: 3,
        format: 'amazon',
      });
      await alice.put(`${b}?notification`, body);
      assert.deepEqual(texts((await alice.get(`${b}?notification`)).text, 'Value'), ['a']);

      await alice.put(`${b}/a%20b`, '1');
      await alice.expect(204, `DELETE ${b}/a%20b`);
      await client.put(b.slice(1), 'a b', '22');
      await alice.put(`${b}/other`);
      await alice.expect('503 SlowDown', `PUT ${b}/a2`);
      await alice.expect('404 NoSuchKey', `GET ${b}/a2`);
      assert.match(
        JSON.stringify((await client.admin.status()).findings),
        /hook is 3 events behind/,
      );
      await assert.rejects(client.admin.removeWebhook('hook'), /3 events wait/);
      status = 200;
      await eventually('all are taken', async () => (await statusOf('hook'))?.backlog === 0);
      assert.deepEqual(seen, [
        'Bearer T ObjectCreated:Put a+b 1',
        'Bearer T ObjectRemoved:Delete a+b undefined',
        'Bearer T ObjectCreated:Put a+b 2',
      ]);
      assert.equal(await client.admin.removeWebhook('hook'), 0);
    });

    it("S3-82: tells a listener of its bucket's events, over S3 and in the client", async () => {
      const [b, other] = [await store.bucket(), await store.bucket()];
      const names = ['ObjectRemoved', 'ObjectCreated', 'BucketCreated', 'BucketRemoved'];
      const target = `${b}?${names.map((name) => `events=s3:${name}:*`).join('&')}&suffix=.jpg`;
      await bob.expect('403 AccessDenied', `GET ${target}`);
      await alice.expect('403 AccessDenied', 'GET /?events=s3:ObjectCreated:*');
      using wire = await alice.begin('GET', target);
      await wire.until(/^HTTP.*\r\n/);
      assert.match(wire.received, /200 OK/);
      const events = await client.watch(b.slice(1));
      for (const path of [`${other}/x.jpg`, `${b}/x.txt`, `${b}/y.jpg`]) await alice.put(path);
      await wire.until(/"minio:s3".*"eventName":"s3:ObjectCreated:Put".*"key":"y.jpg"/);
      assert.doesNotMatch(wire.received, /"x\./);
      const keys = [];
      for await (const { key } of events) if (keys.push(key) === 2) break;
      assert.deepEqual(keys, ['x.txt', 'y.jpg']);
    });

    it("O-58c: gives a link's listeners and rules their events under its name", async (t) => {
      await receiver(t, 'linked');
      const source = { volume: 'of-events', bucket: 'real' };
      const real = '/of-events/real';
      await store.om.call('createVolume', { volume: source.volume, owner: 'alice' });
      await store.om.call('createBucket', { ...source, owner: 'alice', layout: 'flat' });
      await store.om.call('createLink', { volume: 's3v', bucket: 'heard', owner: 'alice', source });
      await alice.put('/heard?notification', rules('linked', x('Event', 's3:ObjectCreated:*')));
      const [rule] = (await client.getBucket(real)).notifications!;
      await client.updateBucket(real, { set: { notifications: [{ ...rule!, id: 'own' }, rule!] } });
      using wire = await alice.begin('GET', '/heard?events=s3:ObjectCreated:*&suffix=%2A.bad');
      await wire.until(/200 OK/);
      const waiting = async () => {
        const names = [];
        for await (const { bucket, key } of admin.listWaitingEvents('linked'))
          names.push(`${bucket}/${key}`);
        return names;
      };
      await client.put(real, '1.bad', '');
      assert.deepEqual(await waiting(), ['real/1.bad', 'heard/1.bad']);
      await wire.until(/"name":"heard".*"key":"1.bad"/);
      await alice.expect(204, 'DELETE /heard');
      await client.put(real, '2.bad', '');
      assert.deepEqual((await waiting()).slice(2), ['real/2.bad']);
    });
  });
}
