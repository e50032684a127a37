/** `slow`: what thousands of slow downloads and uploads cost one node and its other clients. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { requireLoopbackOnly } from 'kontiki-interop/ozone-servers';
import { runLoop } from './loop.js';
import { figure, median, printTable, quotient, step, verdict } from './markdown.js';
import { metered } from './meter.js';
import type { StoreOptions } from './options.js';
import { S3Connection, type S3Endpoint } from './s3-connection.js';
import { BUCKET } from './s3-load.js';
import { withNode } from './single-node.js';
import { requireFreeSpace } from './workspace.js';

const CLIENTS = 5000;
const ARRIVALS_PER_SECOND = 200;
const BYTES_PER_SECOND = 16 * 1024;
const VIDEO = randomBytes(24 << 20);
const PHOTO = VIDEO.subarray(0, 1 << 20);

/** Half of them download and half upload, each at the same steady rate. */
class SlowClients implements Disposable {
  /** The clients that were refused or cut off. */
  readonly failed = new Set<Socket>();
  readonly #sockets: Socket[] = [];
  readonly #timers: NodeJS.Timeout[] = [];

  add(endpoint: S3Endpoint): void {
    const index = this.#sockets.length;
    const isUpload = index % 2 === 1;
    const request = isUpload
      ? { method: 'PUT', path: `/${BUCKET}/slow/${index}`, body: VIDEO }
      : { method: 'GET', path: `/${BUCKET}/video` };
    let isFirstRead = true;
    const callback = (length: number, bytes: Uint8Array): boolean => {
      const status = Buffer.from(bytes.subarray(0, Math.min(length, 12))).toString('latin1');
      if (isFirstRead && status !== 'HTTP/1.1 200') this.failed.add(socket);
      isFirstRead = false;
      return false;
    };
    const onread = { buffer: Buffer.allocUnsafe(BYTES_PER_SECOND), callback };
    const socket: Socket = connect({ host: '127.0.0.1', port: endpoint.port, onread });
    for (const event of ['error', 'close']) socket.on(event, () => this.failed.add(socket));
    socket.write(new S3Connection(endpoint).headOf(request), 'latin1');
    const piece = VIDEO.subarray(0, BYTES_PER_SECOND);
    this.#timers.push(setInterval(() => (isUpload ? socket.write(piece) : socket.resume()), 1000));
    this.#sockets.push(socket);
  }

  [Symbol.dispose](): void {
    for (const timer of this.#timers) clearInterval(timer);
    for (const socket of this.#sockets) socket.destroy();
  }
}

/** The median times of another client's requests, in ms. */
async function otherClient(endpoint: S3Endpoint, seconds: number) {
  using connection = new S3Connection(endpoint);
  const path = `/${BUCKET}/photo`;
  const figures = new Map<string, number | undefined>();
  for (const [name, request] of [
    ['a PUT of 1 MiB', { method: 'PUT', path, body: PHOTO }],
    ['a GET of 1 MiB', { method: 'GET', path, onData: () => {} }],
    ['a listing', { method: 'GET', path: `/${BUCKET}` }],
  ] as const) {
    const { taskSeconds } = await runLoop({ inFlight: 1, seconds }, () => connection.send(request));
    figures.set(name, median(taskSeconds.map((one) => one * 1000)));
  }
  return figures;
}

/**
 * On loopback the kernel's buffers grow to megabytes, and thousands of them exhaust its memory for
 * TCP. On a slow link they stay small. The limit holds only in the benchmark's network namespace.
 */
function limitSocketBuffers(): void {
  requireLoopbackOnly();
  for (const name of ['tcp_wmem', 'tcp_rmem']) {
    writeFileSync(`/proc/sys/net/ipv4/${name}`, '4096 65536 131072');
  }
}

export async function runSlowClients(options: StoreOptions): Promise<void> {
  limitSocketBuffers();
  requireFreeSpace(options.directory, (CLIENTS / 2) * (4 << 20));
  await withNode(options, async ({ node, endpoint }) => {
    using connection = new S3Connection(endpoint);
    await connection.send({ method: 'PUT', path: `/${BUCKET}/video`, body: VIDEO });
    const alone = await otherClient(endpoint, options.seconds);
    step(`${CLIENTS} slow clients arrive`);
    using clients = new SlowClients();
    const { usage, beside } = await metered([{ role: 'node', pid: node.pid ?? -1 }], async () => {
      for (let count = 0; count < CLIENTS; count++) {
        clients.add(endpoint);
        await sleep(1000 / ARRIVALS_PER_SECOND);
      }
      await sleep(options.seconds * 2000);
      return { beside: await otherClient(endpoint, options.seconds) };
    });
    const rows = [...alone].map(([name, ms]) => {
      const other = beside.get(name);
      return [name, figure(ms), figure(other), figure(quotient(other, ms))];
    });
    printTable('Median times in ms.', ['request', 'alone', 'beside them', 'ratio'], rows);
    const peak = (usage.get('node')?.peakBytes ?? 0) / 1e6;
    printTable(
      `${CLIENTS} transfers of 16 KiB a second, half of them uploads.`,
      ['node', 'measured', 'target', 'met'],
      [
        ['peak memory, MB', figure(peak), ...verdict(peak, 'at most', 500)],
        [
          'refused or cut off',
          `${clients.failed.size}`,
          ...verdict(clients.failed.size, 'at most', 0),
        ],
      ],
    );
  });
}
