import assert from 'node:assert/strict';
import { randomBytes, randomInt } from 'node:crypto';
import { once } from 'node:events';
import { readdir, readFile } from 'node:fs/promises';
import { describe, it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from 'node:tls';
import { Worker } from 'node:worker_threads';
import { crc32c } from '@node-rs/crc32';
import { canShareSockets } from 'kontiki/internal';
import { createCertificateAuthority } from 'kontiki/testing';
import { overwriteReturnedBuffers } from '../../rpc/loans.test-support.js';
import type { HttpClient } from '../../s3/test/http-client.test-support.js';
import { eventually } from '../../s3/test/store.test-support.js';
import { machineThreads } from './machine-threads.js';
import { END, type ThreadPlatform } from './platform.js';
import {
  hasThreads,
  ON_THIS_THREAD,
  startThreadedNode,
  type ThreadedOptions,
} from './threads.test-support.js';

const KILLS = Number(process.env['KONTIKI_TEST_THREAD_KILLS'] ?? 2);
const SOURCE = randomBytes(6 * 1024 * 1024);
const SIZES = [100, 40_000, 300_000, 1_200_000, 5_000_000];
const UNSIGNED = { 'x-amz-content-sha256': 'UNSIGNED-PAYLOAD' };

const draftsIn = async (root: string): Promise<string[]> =>
  (await readdir(root, { recursive: true })).filter((name) => name.endsWith('.block.new'));

function unlessBroken(error: NodeJS.ErrnoException): void {
  if (error.code !== 'ECONNRESET' && error.code !== 'EPIPE') throw error;
}

/** Writes and reads until it is stopped. A broken connection is the only failure that it takes. */
function startLoad(client: HttpClient) {
  const sent = new Map<string, Buffer>();
  const acknowledged: string[] = [];
  let isStopped = false;
  /** It goes a little beyond this, and then rests, so that a slow machine stores no more. */
  let goal = 0;
  const work = async (): Promise<void> => {
    const start = randomInt(1_000_000);
    const body = SOURCE.subarray(start, start + SIZES[randomInt(SIZES.length)]!);
    const path = `/bucket/key-${sent.size}`;
    sent.set(path, body);
    await client.put(path, body, UNSIGNED);
    const other = acknowledged[randomInt(acknowledged.push(path))]!;
    assert.ok((await client.get(other)).bytes.equals(sent.get(other)!), other);
  };
  const loops = Array.from({ length: 4 }, async () => {
    while (!isStopped) {
      if (acknowledged.length > goal + 2) await delay(10);
      else await work().catch(unlessBroken);
    }
  });
  const ended = Promise.all(loops).finally(() => {
    isStopped = true;
  });
  // `stop` throws it.
  ended.catch(() => undefined);
  return {
    sent,
    acknowledged,
    async untilMore(count: number): Promise<void> {
      goal = acknowledged.length + count;
      await eventually('more uploads', () => isStopped || acknowledged.length >= goal);
    },
    stop(): Promise<unknown> {
      isStopped = true;
      return ended;
    },
  };
}

async function killUnderLoad(options: Omit<ThreadedOptions, 'settings'>): Promise<void> {
  await using store = await startThreadedNode({ ...options, settings: { minThreads: 2 } });
  const { client, threads, metric } = store;
  const load = startLoad(client);
  try {
    for (let kill = 0; kill < KILLS; kill++) {
      await eventually('two threads', async () => (await metric('threads')) === 2);
      await load.untilMore(1 + randomInt(3));
      // Every other time none is left, and the main thread serves.
      const victims = kill % 2 === 1 ? [...threads] : [[...threads][randomInt(threads.size)]!];
      for (const victim of victims) victim[randomInt(2) === 0 ? 'kill' : 'fail']();
      await eventually('their end', () => victims.every((one) => !threads.has(one)));
    }
    await load.untilMore(4);
  } finally {
    await load.stop();
  }
  for (const [path, body] of load.sent) {
    const { status, bytes } = await client.send('GET', path);
    if (status === 404 && !load.acknowledged.includes(path)) continue;
    assert.ok(status === 200 && bytes.equals(body), `${path}: ${status}`);
  }
  assert.equal(await metric('failed_threads_total'), KILLS + Math.floor(KILLS / 2));
  // A thread counts the end of a download only after the client has its last byte.
  await eventually('no transfer', async () => (await metric('active_transfers')) === 0);
  await eventually('no draft', async () => (await draftsIn(store.root)).length === 0);
  const errors = store.log.filter((line) => line.startsWith('error'));
  assert.deepEqual(
    errors.filter((line) => !line.includes('a gateway thread has ended')),
    [],
  );
}

describe('gateway threads', { skip: !hasThreads }, () => {
  it('lose no acknowledged object when they are killed under load (O-110, O-111)', () =>
    killUnderLoad({}));

  it('lose none with erasure coding either', () =>
    killUnderLoad({ diskCount: 3, redundancy: 'rs-2-1' }));

  for (const [what, options] of [
    ['replicas', {}],
    ['pieces', { diskCount: 3, redundancy: 'rs-2-1' }],
  ] as const) {
    it(`keep the bytes of ${what} while buffers are reused`, {
      skip: !canShareSockets(),
    }, async (t) => {
      const returned = overwriteReturnedBuffers(t);
      const threaded = { ...options, settings: { minThreads: 1 }, platform: ON_THIS_THREAD };
      await using store = await startThreadedNode(threaded);
      const roundTrip = async (size: number): Promise<void> => {
        const body = SOURCE.subarray(-size);
        await store.client.put(`/bucket/${size}`, body, UNSIGNED);
        assert.ok((await store.client.get(`/bucket/${size}`)).bytes.equals(body), `${size}`);
      };
      await Promise.all([...SIZES, SOURCE.length].map(roundTrip));
      assert.equal(await store.metric('threads'), 1);
      assert.ok(returned.count > 5, `${returned.count} buffers were reused`);
    });

    it(`compute the checksums by which a startup finds ${what} in packs`, async () => {
      await using store = await startThreadedNode({ ...options, settings: { minThreads: 1 } });
      const put = (size: number) =>
        store.client.put(`/bucket/${size}`, SOURCE.subarray(-size), UNSIGNED);
      await Promise.all([20_000, 40_000, 100_000, 200_000].map(put));
      let storedBytes = 0;
      for (const name of await readdir(store.root, { recursive: true })) {
        if (!name.endsWith('.pack')) continue;
        for (let rest = await readFile(`${store.root}/${name}`); rest.length > 0; ) {
          const data = rest.subarray(32, 32 + rest.readUInt32BE(20));
          assert.equal(rest.readUInt32BE(24), crc32c(data), name);
          storedBytes += data.length;
          rest = rest.subarray(32 + data.length);
        }
      }
      assert.ok(storedBytes >= 360_000, `${storedBytes}`);
    });
  }

  it('are replaced when they hang, and their half-written blocks are removed', async () => {
    const settings = { minThreads: 1, threadTimeoutMs: 3000 };
    await using store = await startThreadedNode({ settings });
    const headers = { ...UNSIGNED, 'content-length': `${SOURCE.length}` };
    using wire = await store.client.begin('PUT', '/bucket/half', { headers });
    wire.socket.write(SOURCE.subarray(0, SOURCE.length - 1));
    await eventually('a draft', async () => (await draftsIn(store.root)).length === 1);
    const [thread] = store.threads;
    thread!.silence();
    await wire.closed;
    const cause = 'it has not answered for 3 seconds (s3.threadTimeoutMs is 3000)';
    assert.ok(store.log.some((line) => line.includes(cause)));
    await eventually('no draft', async () => (await draftsIn(store.root)).length === 0);
    await store.client.expect('404 NoSuchKey', 'GET /bucket/half');
    await eventually('a successor', async () => (await store.metric('threads')) === 1);
  });

  it('start under load, take over connections, and end when calm', async () => {
    let busy = 0;
    const platform = { busy: () => busy, spareCores: () => 1 };
    await using store = await startThreadedNode({ settings: { threads: 1 }, platform });
    const { client, threads, metric } = store;
    const request = 'GET /minio/health/live HTTP/1.1\r\nHost: localhost\r\n\r\n';
    using first = await client.wire(request);
    const headers = { ...UNSIGNED, 'content-length': '4' };
    using second = await client.begin('PUT', '/bucket/key', { headers });
    await first.until(/200 OK/);
    assert.equal(threads.size, 0);
    busy = 1;
    await eventually('a thread', async () => (await metric('threads')) === 1);
    await eventually('the end of the first connection', async () => {
      first.received = '';
      first.socket.write(request);
      await first.until(/\r\n\r\n/);
      return first.received.includes('Connection: close');
    });
    second.socket.write('body');
    await second.until(/200 OK.*Connection: close/s);
    busy = 0;
    await eventually('the end of the thread', async () => {
      assert.equal((await client.get('/bucket/key')).text, 'body');
      await delay(100);
      return threads.size === 0;
    });
    assert.equal((await client.get('/bucket/key')).headers.connection, 'keep-alive');
    assert.equal(await metric('failed_threads_total'), 0);
  });

  it('keep limits together, report to one log and metrics, and finish at a stop', async () => {
    const lines: string[] = [];
    await using store = await startThreadedNode({
      settings: { minThreads: 2, maxConnections: 3, closeGraceMs: 60_000 },
      s3: { accessLog: (line) => lines.push(line) },
    });
    const { client } = store;
    const headers = { ...UNSIGNED, 'content-length': '4', expect: '100-continue' };
    const wires = [];
    for (const key of ['a', 'b', 'c']) {
      const wire = await client.begin('PUT', `/bucket/${key}`, { headers });
      await wire.until(/100 Continue/);
      wires.push(wire);
    }
    using fourth = await client.wire('');
    await fourth.closed;
    assert.equal(await store.metric('connections'), 3);
    const [first, ...others] = wires;
    first!.socket.write('body');
    await eventually('its metric', async () => (await store.metric('requests_total')) === 1);
    const closed = store.node.close();
    await first!.closed;
    for (const wire of others) wire.socket.write('body');
    for (const wire of others) await wire.until(/200 OK/);
    await closed;
    assert.deepEqual(lines.map((line) => JSON.parse(line).key).sort(), ['a', 'b', 'c']);
    assert.equal(store.threads.size, 0);
  });

  it('serve as many requests on one thread as the limit of the node allows', async () => {
    const real = machineThreads()!;
    const lookedUp = new Set<string>();
    let starts = 0;
    // The one thread that starts gets all connections, and its requests wait for their lookups.
    const start: ThreadPlatform['start'] = (events) => {
      if (++starts > 1) throw new Error('the system refused a new thread');
      return real.start({
        ...events,
        onMessage({ text, attachments }) {
          const others = (JSON.parse(text) as unknown[]).filter((item) => {
            const [key] = /held-\d/.exec(JSON.stringify(item)) ?? [];
            if (key !== undefined) lookedUp.add(key);
            return key === undefined;
          });
          events.onMessage({ text: JSON.stringify(others), attachments });
        },
      });
    };
    await using store = await startThreadedNode({
      settings: { minThreads: 2, maxRequests: 4, closeGraceMs: 10 },
      platform: { start },
    });
    for (const n of [1, 2, 3, 4]) await store.client.begin('GET', `/bucket/held-${n}`, {});
    await eventually('four requests at a time', () => lookedUp.size === 4);
  });

  it('get the time at a stop to give up an upload whose OM does not answer', async () => {
    const real = machineThreads()!;
    let lastCall = '';
    const start: ThreadPlatform['start'] = (events) =>
      real.start({
        ...events,
        onMessage(batch) {
          const [, method] = /"(abortKey|openKey)\\?"/.exec(JSON.stringify(batch)) ?? [];
          lastCall = method ?? lastCall;
          if (method !== 'abortKey') events.onMessage(batch);
        },
      });
    await using store = await startThreadedNode({
      settings: { minThreads: 1, closeGraceMs: 10 },
      platform: { start },
    });
    const headers = { ...UNSIGNED, 'content-length': `${10 * SOURCE.length}` };
    using wire = await store.client.begin('PUT', '/bucket/key', { headers });
    for (let n = 0; n < 3; n++) wire.socket.write(SOURCE);
    await eventually('the open key', async () => lastCall === 'openKey');
    wire.socket.destroy();
    await eventually('its abort', async () => lastCall === 'abortKey');
    await store.node.close();
    assert.deepEqual(
      store.log.filter((line) => line.startsWith('error')),
      [],
    );
  });

  it('do not start for a node of another release', async (t) => {
    const worker = new Worker(new URL('./thread-main.js', import.meta.url), {
      workerData: { release: '0.0.1' },
    });
    t.after(() => worker.terminate());
    worker.postMessage(END);
    await assert.rejects(once(worker, 'exit'), /restart the node/);
  });

  it('serve a renewed certificate, and so do their successors, which resume sessions', async () => {
    const authority = createCertificateAuthority('threads');
    const issue = (commonName: string) => {
      const { certificatePem, keyPem } = authority.issue({ commonName, dnsNames: ['localhost'] });
      return { cert: Buffer.from(certificatePem), key: Buffer.from(keyPem) };
    };
    const s3 = { tls: issue('first') };
    await using store = await startThreadedNode({ settings: { minThreads: 1 }, s3 });
    let session: Buffer | undefined;
    const served = async (resumed?: Buffer): Promise<unknown> => {
      const to = { host: '127.0.0.1', port: store.client.port, servername: 'localhost' };
      const socket = connect({ ...to, ca: authority.certificatePem, session: resumed });
      socket.on('session', (ticket) => {
        session = ticket;
      });
      await once(socket, 'secureConnect');
      const result = socket.isSessionReused() ? 'resumed' : socket.getPeerCertificate().subject.CN;
      socket.write('GET /minio/health/ready HTTP/1.1\r\nHost: localhost\r\n\r\n');
      assert.match(String(await once(socket, 'data')), /^HTTP\/1.1 200/);
      socket.destroy();
      return result;
    };
    assert.equal(await served(), 'first');
    store.node.updateTls({ https: issue('second') });
    await eventually('the renewal', async () => (await served()) === 'second');
    const [thread] = store.threads;
    thread!.kill();
    await eventually('its end', () => !store.threads.has(thread!));
    await eventually('a successor', async () => (await store.metric('threads')) === 1);
    assert.equal(await served(session), 'resumed');
    assert.equal(await served(), 'second');
  });
});
