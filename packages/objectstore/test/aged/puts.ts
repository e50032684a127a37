/** Uploads to a new store on the model of hard drives, for Kontiki and for MinIO. */
import { spawn } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { CreateBucketCommand, PutObjectCommand, type S3Client } from '@aws-sdk/client-s3';
import { eventually } from 'kontiki/testing';
import { reservePorts } from '#src/node/ports.js';
import { BUCKET, CREDENTIALS, Machine, s3ClientOf, settingFlags } from '../drives/machine.js';
import type { Drive } from '../drives/shared.js';
import { NO_TIMED_BACKUP } from './aged-node.js';
import { inParallel } from './shape.js';
import type { Figures } from './table.js';
import { driveCostOf } from './usage.js';

const SIZES = { '4 KiB': 4096, '100 kB': 100_000, '1 MiB': 2 ** 20 };
/** How many run at a time, and how many there are for each of `--seconds`, up to ten. */
const LOADS = [
  [1, 4],
  [32, 32],
] as const;
const TRICKLE_SECONDS = 10;
/** The work that a load leaves for later, such as moving inline bytes, is part of its cost. */
const AFTER_LOAD_MS = 1000;

const put = (s3: S3Client, Body: Buffer) =>
  s3.send(new PutObjectCommand({ Bucket: BUCKET, Key: `new/${randomUUID()}`, Body }));

async function lonePut(s3: S3Client, drives: readonly Drive[], seconds: number) {
  const pauseSeconds = Math.min(seconds, TRICKLE_SECONDS);
  const count = 6;
  const putAndPause = () => put(s3, randomBytes(4096)).then(() => sleep(1000 * pauseSeconds));
  // The first opens a container. A minute from the middle has one move of inline bytes.
  await inParallel(count / 2, 1, putAndPause);
  const cost = await driveCostOf(drives, () => inParallel(count, 1, putAndPause));
  const what = `one PUT of 4 KiB every ${pauseSeconds} s`;
  return {
    [`${what}: flushes for each`]: cost.flushes / count,
    [`${what}: written for each, MB`]: cost.writtenBytes / count / 1e6,
  };
}

async function measure(s3: S3Client, drives: readonly Drive[], seconds: number): Promise<Figures> {
  const figures: Figures = await lonePut(s3, drives, seconds);
  const idle = await driveCostOf(drives, () => sleep(1000 * seconds));
  figures[`nearly empty and idle for ${seconds} s: written, MB`] = idle.writtenBytes / 1e6;
  figures[`nearly empty and idle for ${seconds} s: flushes`] = idle.flushes;
  for (const drive of drives) drive.setSpeed('slow');
  for (const [size, bytes] of Object.entries(SIZES)) {
    const body = randomBytes(bytes);
    const load = (count: number, width: number) =>
      inParallel(count, width, () => put(s3, body)).then(() => sleep(AFTER_LOAD_MS));
    await load(8, 8);
    for (const [width, factor] of LOADS) {
      const count = factor * Math.min(seconds, 10);
      const { flushes, busyMs } = await driveCostOf(drives, () => load(count, width));
      figures[`PUT of ${size}, ${width} at a time: flushes`] = flushes / count;
      figures[`PUT of ${size}, ${width} at a time: requests/s`] = (1000 * count) / busyMs;
    }
  }
  return figures;
}

export async function putsOfKontiki(drives: readonly Drive[], seconds: number): Promise<Figures> {
  await using machine = await Machine.on(drives.map(({ folder }) => folder));
  // The first backup would fall into the minute of the lone PUTs, and has a row of its own.
  await machine.start(settingFlags(NO_TIMED_BACKUP));
  return await measure(machine.s3, drives, seconds);
}

export async function putsOfMinio(drives: readonly Drive[], seconds: number, program: string) {
  const ports = await reservePorts();
  const folders = drives.map(({ folder }) => folder);
  const args = [program, 'server', '--quiet', '--address', `127.0.0.1:${ports.port}`, ...folders];
  const env = {
    ...{ PATH: process.env['PATH'], HOME: drives[0]!.mountPoint },
    ...{ MINIO_UPDATE: 'off', MINIO_CALLHOME_ENABLE: 'off', MINIO_BROWSER: 'off' },
    MINIO_ROOT_USER: CREDENTIALS.accessKeyId,
    MINIO_ROOT_PASSWORD: CREDENTIALS.secretAccessKey,
  };
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', ...args], {
    env,
    stdio: ['ignore', 2, 2],
  });
  const ended = once(child, 'exit');
  const s3 = s3ClientOf(ports.port);
  const isReady = async (): Promise<boolean> => {
    if (child.exitCode !== null) throw new Error(`${program} ended with ${child.exitCode}`);
    const reply = fetch(`http://127.0.0.1:${ports.port}/minio/health/cluster`);
    // It refuses connections at first.
    return await reply.then(({ ok }) => ok).catch(() => false);
  };
  try {
    await eventually('the start of MinIO', isReady, 90_000);
    await s3.send(new CreateBucketCommand({ Bucket: BUCKET }));
    return await measure(s3, drives, seconds);
  } finally {
    s3.destroy();
    child.kill('SIGKILL');
    await ended;
    await ports.release();
  }
}
