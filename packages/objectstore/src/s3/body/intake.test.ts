import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { Intake } from './intake.js';
import { SLOT_BYTES } from './spool.js';
import { readAll } from './whole-body.js';

const MIB = 1024 * 1024;
const pool = { lend: (length: number) => new Uint8Array(length) };

/** The client sends a tenth of the body in each `stepMs`. */
function intakeOf(body: Buffer, stepMs: number, usedBytes = 0) {
  let [nowMs, sent] = [0, 0];
  const spooled: Buffer[] = [];
  const read = async () => {
    nowMs += stepMs;
    const start = sent;
    sent = Math.min(body.length, sent + body.length / 10);
    return start < sent ? body.subarray(start, sent) : undefined;
  };
  const services = {
    spool: {
      put: async (slices: readonly Uint8Array[]) => {
        return { index: spooled.push(Buffer.concat(slices)) - 1, serial: 0, crc: 0 };
      },
      take: async ({ index }: { index: number }) => spooled[index]!,
      release: () => undefined,
    },
    slowReads: { pass: async () => undefined },
    intakeMemory: { bytes: usedBytes },
    runtime: { clock: { nowMs: () => nowMs } },
  };
  const intake = new Intake({ read }, { services, exchange: { pauseBody: (turn) => turn } });
  return { intake, spooled, memory: services.intakeMemory };
}

test('a fast body arrives in one buffer, which counts until the intake ends', async () => {
  const body = randomBytes(200_000);
  const { intake, memory } = intakeOf(body, 1);
  assert.deepEqual(Buffer.from((await intake.receiveWhole(body.length, pool))!), body);
  assert.equal(memory.bytes, body.length);
  intake[Symbol.dispose]();
  assert.equal(memory.bytes, 0);
});

test('a body that becomes slow gives its buffer back, and waits in the spool', async () => {
  const body = randomBytes(200_000);
  const { intake, memory, spooled } = intakeOf(body, 300);
  assert.equal(await intake.receiveWhole(body.length, pool), undefined);
  assert.deepEqual([memory.bytes, spooled.length], [0, Math.floor(80_000 / SLOT_BYTES)]);
  await intake.fill(Number.POSITIVE_INFINITY);
  assert.deepEqual(await readAll(intake, body.length), body);
});

test('no buffer is set aside for a body while half of the memory is in use', async () => {
  const { intake, memory } = intakeOf(randomBytes(200_000), 1, 16 * MIB);
  assert.equal(await intake.receiveWhole(200_000, pool), undefined);
  assert.equal(memory.bytes, 16 * MIB);
});
