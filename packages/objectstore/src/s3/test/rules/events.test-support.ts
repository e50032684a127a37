import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { describe, it } from 'node:test';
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

  describe('events', () => {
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
      await client.admin.putWebhook({ name: 'hook', url, token: 'T', maxBacklog: 3 });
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
      await eventually(
        'all are taken',
        async () => (await client.admin.listWebhooks())[0]?.backlog === 0,
      );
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
      await wire.until(/"eventName":"s3:ObjectCreated:Put".*"key":"y.jpg"/);
      assert.doesNotMatch(wire.received, /"x\./);
      const keys = [];
      for await (const { key } of events) if (keys.push(key) === 2) break;
      assert.deepEqual(keys, ['x.txt', 'y.jpg']);
    });
  });
}
