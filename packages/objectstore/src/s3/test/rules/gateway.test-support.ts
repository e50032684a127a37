import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { describe, it } from 'node:test';
import { connect } from 'node:tls';
import { createCertificateAuthority } from 'kontiki/testing';
import type { DataAccess } from '../../../client/data-access.js';
import { type Reason, StoreError } from '../../../model/errors.js';
import { overwriteReturnedBuffers } from '../../../rpc/loans.test-support.js';
import type { OmClient } from '../../../rpc/om-api.js';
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

    it('S3-64: makes transfers beyond its limit wait, and then answers SlowDown', async () => {
      const b = await store.bucket();
      await using gateway = await store.gateway({
        settings: { maxTransfers: 1, queueTimeoutMs: 20 },
      });
      const options = { body: Buffer.alloc(MIB), headers: { expect: '100-continue' } };
      using first = await gateway.client.begin('PUT', `${b}/k`, options);
      await first.until(/100 Continue/);
      using second = await gateway.client.begin('PUT', `${b}/k`, options);
      await second.until(/^HTTP\/1.1 503 .*SlowDown/s);
      await gateway.client.put(`${b}/small`, 'data');
      first.socket.write(options.body);
      await first.until(/200 OK/);
      await gateway.client.put(`${b}/k`, options.body);
    });

    it('limits the small bodies, listings and large documents that it holds', async () => {
      const b = await store.bucket();
      const body = Buffer.alloc(100_000);
      await alice.put(`${b}/k`, body);
      const settings = { maxBuffers: 1, maxLargeDocuments: 1, queueTimeoutMs: 20 };
      await using gateway = await store.gateway({ settings });
      const { client } = gateway;
      const headers = { expect: '100-continue' };
      const document = { body: Buffer.alloc(MIB), headers };
      using upload = await client.begin('PUT', `${b}/k`, { body, headers });
      using deletion = await client.begin('POST', `${b}?delete`, document);
      await Promise.all([upload, deletion].map((wire) => wire.until(/100 Continue/)));
      for (const target of [b, `${b}/k`]) await client.expect('503 SlowDown', `GET ${target}`);
      await client.expect('503 SlowDown', `PUT ${b}/k`, { body });
      using another = await client.begin('POST', `${b}?delete`, document);
      await another.until(/^HTTP\/1.1 503 /);
      await client.put(`${b}/tiny`, 'data');
      for (const wire of [upload, deletion, another]) wire.socket.destroy();
      await eventually('all have ended', () => gateway.metric('activeRequests') === 0);
      await client.get(b);
      await client.expect('400 MalformedXML', `POST ${b}?delete`, { body: document.body });
    });

    it('serves pipelined requests in turn, and drops a flood of them', async () => {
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
      const roundTrip = async (n: number) => {
        const body = randomBytes(5 * MIB + n * 300_000);
        await alice.expect(200, `PUT ${b}/${n}`, { body });
        const headers = { 'x-amz-copy-source': `${b}/${n}`, 'x-amz-checksum-algorithm': 'SHA256' };
        const copied = await alice.expect(200, `PUT ${b}/copy${n}`, { headers });
        assert.ok(copied.text.includes(digest('sha256', body, 'base64')));
        assert.ok(copied.text.includes(digest('md5', body)));
        assert.ok(body.equals((await alice.get(`${b}/copy${n}`)).bytes));
      };
      await Promise.all([0, 1, 2].map(roundTrip));
      assert.ok(returned.count > 30, `${returned.count} buffers were reused`);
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
      await using gateway = await store.gateway({ settings: { hashThreadIdleMs: 1 } });
      assert.equal(gateway.metric('hashThreads'), 0);
      using wire = await gateway.client.begin('PUT', `${b}/k`, { body: Buffer.alloc(2 * MIB) });
      wire.socket.write(Buffer.alloc(MIB));
      await eventually('it hashes', () => gateway.metric('hashThreads') === 1);
      wire.socket.destroy();
      const gauges = ['activeRequests', 'activeTransfers', 'connections', 'hashThreads'];
      await eventually('all is freed', () => gauges.every((name) => gateway.metric(name) === 0));
      assert.equal((await alice.get(`${b}/k`)).text, 'old');
    });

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
      const b = await store.bucket();
      const data = dataWith({
        async write(_source, options) {
          await once(options!.signal!, 'abort');
          throw options!.signal!.reason;
        },
      });
      await using gateway = await store.gateway({
        data,
        settings: { idleTimeoutMs: 1, closeGraceMs: 1 },
      });
      const headers = { ...UNSIGNED, 'content-length': `${1000 * MIB}` };
      using wire = await gateway.client.begin('PUT', `${b}/k`, { headers });
      wire.socket.write(Buffer.alloc(64 * MIB));
      await eventually('it waits', () => gateway.metric('activeTransfers') === 1);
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
      assert.deepEqual(calls, ['lookup', 'commitKey', 'lookup']);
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
