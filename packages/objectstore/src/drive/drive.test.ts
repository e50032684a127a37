import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Backoff } from './backoff.js';
import { Drive, isAnyDriveHung } from './drive.js';
import { isDriveError, permissionAdviceFor } from './errors.js';

/** A drive whose timer ticks only when the test says so. */
function driveOf(isIndispensable = false) {
  let due: (() => void) | undefined;
  const schedule = (_ms: number, callback: () => void) => {
    due = callback;
    return { cancel() {} };
  };
  const paces: string[] = [];
  const drive: Drive = new Drive({
    path: '/mnt/a',
    runtime: { timers: { schedule } as never },
    timeoutMs: 15_000,
    isIndispensable: () => isIndispensable,
    onPace: () => paces.push(drive.pace),
  });
  const tick = (count: number) => {
    for (let n = 0; n < count; n++) due?.();
  };
  const ends: ((result: string) => void)[] = [];
  const stuck = () => new Promise<string>((resolve) => ends.push(resolve));
  return { drive, tick, paces, ends, stuck };
}

test('a drive runs 16 operations at a time, and the others in their order', async () => {
  const { drive, ends, stuck } = driveOf();
  const results = Array.from({ length: 18 }, () => drive.run(stuck));
  assert.equal(ends.length, 16);
  ends[3]!('fourth');
  assert.equal(await results[3], 'fourth');
  await setImmediate();
  assert.equal(ends.length, 17);
  ends[16]!('seventeenth');
  assert.equal(await results[16], 'seventeenth');
});

test('operations that run others on their drive do not wait for themselves', () => {
  const { drive, ends, stuck } = driveOf();
  for (let n = 0; n < 20; n++) void drive.run(() => drive.run(stuck), { isCompound: true });
  assert.equal(ends.length, 16);
});

test('a hung drive fails all callers, and starts nothing while one is stuck', async () => {
  const { drive, tick, paces, ends, stuck } = driveOf();
  const steps: string[] = [];
  const undo = async (late: string) => void steps.push(`undo ${late}`);
  const results = [drive.run(stuck, { undo }), drive.run(stuck)];
  tick(15);
  assert.deepEqual(paces, ['slow']);
  tick(1);
  const timeout = { code: 'ETIMEDOUT', message: /has not answered for 15 s/ };
  for (const result of [...results, drive.run(stuck)]) await assert.rejects(result, timeout);
  await drive.release(async () => steps.push('close'));
  assert.deepEqual([ends.length, isAnyDriveHung()], [2, true]);

  ends[0]!('file');
  await setImmediate();
  assert.deepEqual([drive.pace, steps], ['hung', ['undo file']]);
  ends[1]!('');
  await setImmediate();
  tick(1);
  assert.deepEqual(steps, ['undo file', 'close']);
  assert.deepEqual([paces, isAnyDriveHung()], [['slow', 'hung', 'slow', 'prompt'], false]);
  assert.equal(await drive.run(async () => 'again'), 'again');
});

test('patient operations, and those of the only copy, are waited for', async () => {
  for (const { drive, tick, ends, stuck } of [driveOf(true), driveOf()]) {
    const result = drive.run(stuck, { patience: 3 });
    tick(45);
    ends[0]!('late');
    assert.equal(await result, 'late');
  }
  const { drive, tick, stuck } = driveOf(true);
  void drive.run(stuck);
  tick(1000);
  assert.equal(drive.pace, 'slow');
});

test('every error of the system counts against a drive, unless it means something else', () => {
  const codes = ['EIO', 'EUCLEAN', 'ELOOP', 'Unknown system error -117', 'UNKNOWN', 'E2BIG'];
  const others = ['ENOENT', 'ENOSPC', 'EMFILE', 'ERR_OUT_OF_RANGE', 'KONTIKI_STORE_CORRUPT', 5];
  const counted = [...codes, ...others].filter((code) => isDriveError({ code }));
  assert.deepEqual(counted, codes);
});

test('the pause after a failure doubles, and is forgotten after a long calm', () => {
  let nowMs = 0;
  const backoff = new Backoff({ nowMs: () => nowMs }, 1000);
  const pauseAfter = (cause: unknown): number => {
    const startMs = nowMs;
    for (backoff.noteFailure(cause); !backoff.isOver; ) nowMs += 1000;
    return (nowMs - startMs) / 1000;
  };
  const pauses = Array.from({ length: 10 }, (_, n) => pauseAfter(n));
  assert.deepEqual(pauses, [1, 2, 4, 8, 16, 32, 64, 128, 256, 256]);
  assert.equal(pauseAfter(9), 0);
  nowMs += 600_000;
  assert.equal(pauseAfter('much later'), 1);
});

test('an error of permissions gets the advice to correct the owner, and no other does', () => {
  const errorOf = (code: string) => Object.assign(new Error(code), { code });
  const errors = [
    errorOf('EACCES'),
    new Error('cannot open it', { cause: errorOf('EPERM') }),
    new Error('IO error: /mnt/a/metadata/om/db/LOCK: Permission denied'),
    errorOf('EROFS'),
    errorOf('EIO'),
  ];
  const isAdvised = errors.map((error) => /chown -R/.test(permissionAdviceFor(error) ?? ''));
  assert.deepEqual(isAdvised, [true, true, true, false, false]);
});
