import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { describe, it } from 'node:test';
import { connect } from 'node:tls';
import { createCertificateAuthority } from 'kontiki/testing';
import type { DataAccess } from '../../../client/data/data-access.js';
import { type Reason, StoreError } from '../../../model/errors.js';
import type { OmClient } from '../../../rpc/api/om-api.js';
import { overwriteReturnedBuffers } from '../../../rpc/loans.test-support.js';
import { collect, digest } from '../http-client.test-support.js';
import { eventually, type TestStore } from '../store.test-support.js';

const MIB = 1024 * 1024;
const UNSIGNED = { 'x-amz-content-sha256': 'UNSIGNED-PAYLOAD' };

export function describeGateway(store: TestStore): void {
  const { alice } = store;
  const dataWith = (changes: Partial<DataAccess>): DataAccess => ({
    write: (source, options) => store.data.write(source, options),
    discard: (written) => store.data.discard(written),
    read: (blocks, options) => store.data.read(blocks, options),
    ...changes,
  });

  describe('the gateway', () => {
    it('S3-64: never turns not knowing into 404, an empty listing or a short body', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`, 'data');
      let failing = 'lookup';
      const om: OmClient = {
        call: (method, args) =>
          method === failing
            ? Promise.reject(new StoreError('Unavailable', 'no leader at 10.0.0.1'))
            : store.om.call(method, args),
      };
      let reason: Reason | undefined = 'NoSuchBlock';
      let sent = '';
      const data = dataWith({
        async *read() {
          if (sent !== '') yield Buffer.from(sent);
          if (reason !== undefined) throw new StoreError(reason, 'the block is lost');
        },
      });
      const logged: string[] = [];
      const logger = { isEnabled: () => true, log: (level: string) => logged.push(level) };
      await using gateway = await store.gateway({ om, data, logger });
      const { client } = gateway;
      assert.doesNotMatch(
        (await client.expect('503 ServiceUnavailable', `GET ${b}/k`)).text,
        /10\.0\.0\.1/,
      );
      failing = 'listKeys';
      await client.expect('503 ServiceUnavailable', `GET ${b}`);
      await client.expect('500 InternalError', `GET ${b}/k`);
      assert.deepEqual(logged, ['warn', 'warn', 'error']);
      sent = 'da';
      for (reason of ['Unavailable', undefined] as const) {
        await assert.rejects(client.get(`${b}/k`), { code: 'ECONNRESET' });
      }
    });

    it('S3-68: serves others beside clients that wait, whatever its limits are', async () => {
      const b = await store.bucket();
      const [small, large] = [randomBytes(100_000), randomBytes(12 * MIB)];
      await alice.put(`${b}/large`, large);
      const limits = { maxTransfers: 1, maxBuffers: 1, maxLargeDocuments: 1, maxRequests: 1 };
      await using gateway = await store.gateway({ settings: limits });
      const { client } = gateway;
      const uploads = await Promise.all(
        [small, large, large].map(async (body, n) => {
          const wire = await client.begin('PUT', `${b}/${n}`, { body });
          wire.socket.write(body.subarray(0, body.length / 2));
          return { wire, body };
        }),
      );
      using _deletion = await client.begin('POST', `${b}?delete`, { body: Buffer.alloc(MIB) });
      const open = () => client.open('GET', `${b}/large`, client.sign('GET', `${b}/large`).headers);
      const downloads = [await open(), await open()];

      await client.get(b);
      for (const body of [small, large]) {
        await client.put(`${b}/k`, body);
        assert.ok(body.equals((await client.get(`${b}/k`)).bytes));
      }
      for (const [n, { wire, body }] of uploads.entries()) {
        wire.socket.write(body.subarray(body.length / 2));
        await wire.until(new RegExp(digest('md5', body)));
        wire.socket.destroy();
        assert.ok(body.equals((await alice.get(`${b}/${n}`)).bytes));
      }
      for (const one of downloads) assert.ok(large.equals((await collect(one)).bytes));
    });

    it('S3-68: gives a quarter of its buffers to uploads above 256 KiB', async () => {
      const b = await store.bucket();
      const [small, large] = [randomBytes(256 * 1024), randomBytes(MIB)];
      let [begun, isStalled] = [0, true];
      const data = dataWith({
        async write(source, options) {
          if ((source as Uint8Array).length === large.length) {
            begun++;
            await eventually('the disk continues', () => !isStalled);
          }
          return await store.data.write(source, options);
        },
      });
      await using gateway = await store.gateway({ data, settings: { maxBuffers: 8 } });
      const { client } = gateway;
      for (let round = 0; round < 2; round++) {
        [begun, isStalled] = [0, true];
        const uploads = Array.from({ length: 6 }, (_, n) => client.put(`${b}/${n}`, large));
        await eventually('two are written', () => begun >= 2);
        for (let n = 0; n < 5; n++) await client.put(`${b}/small`, small);
        const begunInStall = begun;
        isStalled = false;
        await Promise.all(uploads);
        assert.equal(begunInStall, 2);
      }
    });

    it('S3-68: keeps a slow upload on the disk, and refuses one when that is full', async () => {
      const b = await store.bucket();
      await using gateway = await store.gateway({ settings: { maxSpoolBytes: 64 * 1024 } });
      const body = randomBytes(200_000);
      const trickle = async (count: number) => {
        const wire = await gateway.client.begin('PUT', `${b}/k`, { body: body.subarray(0, count) });
        let sent = 0;
        await eventually('it is spooled', () => {
          if (sent < 50_000) wire.socket.write(body.subarray(sent, sent + 500));
          sent = Math.min(50_000, sent + 500);
          return Number(gateway.metric('spooled')) > 0;
        });
        wire.socket.write(body.subarray(sent, count));
        return wire;
      };
      using fitting = await trickle(70_000);
      await fitting.until(/200 OK/);
      assert.ok(body.subarray(0, 70_000).equals((await alice.get(`${b}/k`)).bytes));
      using beyond = await trickle(body.length);
      await beyond.until(/503 .*SlowDown/s);
      await eventually('it is freed', () => gateway.metric('spooled') === 0);
    });

    it('serves pipelined requests in order, and drops a flood of them', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`, 'old', { 'x-amz-acl': 'public-read' });
      const get = `GET ${b}/k HTTP/1.1\r\nHost: a\r\n\r\n`;
      const headers = { 'x-amz-acl': 'public-read' };
      using wire = await alice.begin('PUT', `${b}/k`, { body: 'new', headers });
      wire.socket.write(`new${get}`);
      await wire.until(/\r\n\r\n(old|new)$/);
      assert.match(wire.received, /new$/);
      using flood = await alice.wire(get.repeat(1000));
      await flood.closed;
      assert.ok(flood.received.split('200 OK').length < 1000);
    });

    it('keeps the bytes of uploads, copies and downloads while buffers are reused', async (t) => {
      const returned = overwriteReturnedBuffers(t);
      const b = await store.bucket();
      const large = [0, 1, 2, 3].map((n) => 5 * MIB + n * 300_000);
      const whole = [16_385, 65_536, 65_537, MIB - 1, MIB].flatMap((size) => [size, size]);
      const roundTrip = async (size: number, n: number) => {
        const body = randomBytes(size);
        const cipher = n % 2 === 1 ? { 'x-amz-server-side-encryption': 'AES256' } : {};
        await alice.expect(200, `PUT ${b}/${n}`, { body, headers: cipher });
        const source = { 'x-amz-copy-source': `${b}/${n}`, 'x-amz-checksum-algorithm': 'SHA256' };
        const headers = { ...source, ...cipher };
        const copied = await alice.expect(200, `PUT ${b}/copy${n}`, { headers });
        assert.ok(copied.text.includes(digest('sha256', body, 'base64')));
        assert.ok(copied.text.includes(digest('md5', body)));
        assert.ok(body.equals((await alice.get(`${b}/copy${n}`)).bytes));
      };
      await Promise.all([...large, ...whole].map(roundTrip));
      // Another thread's buffers are out of reach. `node/gateway/threads.slow.test.ts` covers them.
      assert.ok(store.isThreaded || returned.count > 30, `${returned.count} buffers were reused`);
    });

    it('hashes many large bodies at a time', async () => {
      const b = await store.bucket();
      const body = randomBytes(300_000);
      const options = { body, headers: { expect: '100-continue' } };
      const wires = await Promise.all(
        Array.from({ length: 18 }, (_, n) => alice.begin('PUT', `${b}/${n}`, options)),
      );
      await Promise.all(wires.map((wire) => wire.until(/100 Continue/)));
      for (const wire of wires) wire.socket.write(body);
      await Promise.all(wires.map((wire) => wire.until(new RegExp(digest('md5', body)))));
      for (const wire of wires) wire.socket.destroy();
    });

    it('frees what a vanished uploader held, and keeps the old object', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`, 'old');
      await using gateway = await store.gateway({});
      using wire = await gateway.client.begin('PUT', `${b}/k`, { body: Buffer.alloc(6 * MIB) });
      wire.socket.write(Buffer.alloc(5 * MIB));
      await eventually('it streams', () => gateway.metric('activeTransfers') === 1);
      wire.socket.destroy();
      const gauges = ['activeRequests', 'activeTransfers', 'connections'];
      await eventually('all is freed', () => gauges.every((name) => gateway.metric(name) === 0));
      assert.equal((await alice.get(`${b}/k`)).text, 'old');
    });

    for (const bytes of [20_000, MIB, 2 * MIB]) {
      it(`commits no upload of ${bytes} bytes whose client has left during a stall`, async () => {
        const b = await store.bucket();
        let [isWritten, isStalled, discarded] = [false, true, 0];
        const data = dataWith({
          async write(source, options) {
            const written = await store.data.write(source, options);
            isWritten = true;
            await eventually('the stall ends', () => !isStalled);
            return written;
          },
          discard(written) {
            discarded++;
            store.data.discard(written);
          },
        });
        await using gateway = await store.gateway({ data });
        const body = Buffer.alloc(bytes, 'abandoned');
        using wire = await gateway.client.begin('PUT', `${b}/k`, { body });
        wire.socket.write(body);
        await eventually('the block is written', () => isWritten);
        wire.socket.destroy();
        await eventually('the client has left', () => gateway.metric('connections') === 0);
        await alice.put(`${b}/k`, 'newer');
        isStalled = false;
        const stored = async () => (await alice.get(`${b}/k`)).text.slice(0, 9);
        await eventually('its end', async () => discarded > 0 || (await stored()) !== 'newer');
        assert.deepEqual([await stored(), discarded], ['newer', 1]);
      });
    }

    it('stops reading for a client that does not read, and then drops it', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`, 'data');
      const om: OmClient = {
        async call(method, args) {
          const found = await store.om.call(method, args);
          Object.assign((found as { key: object }).key, { size: 1000 * MIB });
          return found;
        },
      };
      let produced = 0;
      const ended = new EventTarget();
      const data = dataWith({
        async *read() {
          try {
            for (const bytes = Buffer.alloc(MIB); produced < 1000; produced++) yield bytes;
          } finally {
            ended.dispatchEvent(new Event('end'));
          }
        },
      });
      await using gateway = await store.gateway({ om, data, settings: { idleTimeoutMs: 100 } });
      const end = once(ended, 'end');
      using wire = await gateway.client.begin('GET', `${b}/k`);
      wire.socket.pause();
      await end;
      assert.ok(produced < 100, `${produced} MiB were read`);
      await eventually('it is dropped', () => gateway.metric('connections') === 0);
    });

    it('takes no more of an upload than the store does', async () => {
      let isWriting = false;
      const b = await store.bucket();
      const data = dataWith({
        async write(_source, options) {
          isWriting = true;
          await once(options!.signal!, 'abort');
          throw options!.signal!.reason;
        },
      });
      await using gateway = await store.gateway({
        data,
        settings: { closeGraceMs: 1 },
      });
      const headers = { ...UNSIGNED, 'content-length': `${1000 * MIB}` };
      using wire = await gateway.client.begin('PUT', `${b}/k`, { headers });
      wire.socket.write(Buffer.alloc(64 * MIB));
      await eventually('it waits', () => isWriting);
      await gateway.client.get(b);
      assert.deepEqual([wire.received, wire.socket.writableLength > 0], ['', true]);
    });

    it('refuses an upload beyond the size limit, announced or not', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/large`, 'too long');
      await using gateway = await store.gateway({ settings: { maxUploadBytes: 4 } });
      for (const headers of [{}, { 'content-length': undefined, 'transfer-encoding': 'chunked' }]) {
        await gateway.client.put(`${b}/k`, 'fits', headers);
        await gateway.client.expect('400 EntityTooLarge', `PUT ${b}/k`, {
          body: 'too long',
          headers,
        });
      }
      const copy = { headers: { 'x-amz-copy-source': `${b}/large` } };
      await gateway.client.expect('400 InvalidRequest', `PUT ${b}/k`, copy);
    });

    it('drops a client that never completes its headers', async () => {
      await using gateway = await store.gateway({ settings: { headersTimeoutMs: 50 } });
      for (const sent of ['', 'GET / HTTP/1.1\r\nHost: a']) {
        using wire = await gateway.client.wire(sent);
        await wire.closed;
        assert.match(wire.received, /RequestTimeout/);
      }
    });

    it('finishes the requests in flight when it closes', async () => {
      const b = await store.bucket();
      const gateway = await store.gateway({ settings: { closeGraceMs: 60_000 } });
      const options = { body: 'data', headers: { expect: '100-continue' } };
      using idle = await gateway.client.wire('');
      using upload = await gateway.client.begin('PUT', `${b}/k`, options);
      await upload.until(/100 Continue/);
      const closed = gateway.close();
      upload.socket.write('data');
      await Promise.all([closed, upload.closed, idle.closed]);
      assert.match(upload.received, /200 OK.*Connection: close/s);
    });

    it('renews its certificate, and keeps the old one if the new one is unusable', async () => {
      const authority = createCertificateAuthority('test');
      const [first, second] = ['first', 'second'].map((commonName) => {
        const issued = authority.issue({ commonName, ipAddresses: ['127.0.0.1'] });
        return { cert: issued.certificatePem, key: issued.keyPem };
      });
      await using gateway = await store.gateway({ tls: first! });
      const served = async () => {
        const socket = connect(gateway.port, '127.0.0.1', { ca: authority.certificatePem });
        await once(socket, 'secureConnect');
        const { CN } = socket.getPeerCertificate().subject;
        socket.destroy();
        return CN;
      };
      const mixed = { cert: second!.cert, key: first!.key };
      assert.throws(() => gateway.updateTls(mixed), { reason: 'InvalidConfiguration' });
      assert.equal(await served(), 'first');
      gateway.updateTls(second!);
      assert.equal(await served(), 'second');
      await assert.rejects(store.gateway({ port: gateway.port }), {
        reason: 'InvalidConfiguration',
      });
    });

    it('logs and counts each request, with one lookup and without secrets', async () => {
      const b = await store.bucket();
      const lines: string[] = [];
      const calls: string[] = [];
      const om: OmClient = {
        call(method, args) {
          calls.push(method);
          return store.om.call(method, args);
        },
      };
      await using gateway = await store.gateway({ om, accessLog: (line) => lines.push(line) });
      await gateway.client.put(`${b}/a%0A%C2%9B`, 'data');
      await gateway.client.get(`${b}/a%0A%C2%9B`);
      assert.deepEqual(calls, ['lookup', 'commitKeys', 'lookup']);
      await collect(await gateway.client.open('GET', `${b}?X-Amz-Signature=secret`, {}));
      await eventually('all are logged', () => lines.length === 3);
      assert.doesNotMatch(lines.join(), /secret|[^ -~]/);
      const [put, get, refused] = lines.map((line) => JSON.parse(line));
      const { operation, user, key, status, bytesIn } = put;
      assert.deepEqual(
        [operation, user, key, status, bytesIn],
        ['PutObject', 'alice', 'a\n\x9b', 200, 4],
      );
      assert.deepEqual([get.bytesOut, get.remote], [4, '127.0.0.1']);
      assert.deepEqual(
        [refused.user, refused.error],
        [undefined, 'AuthorizationQueryParametersError'],
      );
      assert.deepEqual(
        [gateway.metric('PutObject_200_requests'), gateway.metric('receivedBytes')],
        [1, 4],
      );
    });
  });
}
