import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { parseMasterKeys } from '../../model/master-keys.js';
import { checkDefaultEncryption, concealCipher, revealCipher, sizeOf } from './ciphers.js';
import { findSlot } from './entries.js';
import { Keyring } from './keyring.js';
import { lockOfNewVersion, protectionOf, safeTimeOf } from './locks.js';
import { MemoryRows } from './memory-rows.test-support.js';
import { KEYRING, TRUSTED_TIME } from './tables.js';
import { removeVersion } from './versions.js';

const MASTER_KEYS = parseMasterKeys(['0', '1'].map((digit) => digit.repeat(64)));

const keyringOf = (...numbers: number[]) =>
  new Keyring(
    numbers.map((number) => MASTER_KEYS[number]!),
    { bytes: randomBytes },
  );

test('a retention ends at its time, only governance can be bypassed, and a hold never', () => {
  for (const [lock, expected] of [
    [{ retention: { mode: 'GOVERNANCE', untilMs: 100 } }, [true, false, false]],
    [{ retention: { mode: 'COMPLIANCE', untilMs: 100 } }, [true, true, false]],
    [{ hasLegalHold: true }, [true, true, true]],
    [{ hasLegalHold: false }, [false, false, false]],
  ] as const) {
    const row = { lock };
    const reasons = [protectionOf(row, 99), protectionOf(row, 99, true), protectionOf(row, 100)];
    assert.deepEqual(reasons.map(Boolean), expected);
  }
});

test('while the time is in doubt, it is no later than the last trusted one', () => {
  const rows = new MemoryRows();
  const doubt = { isTimeInDoubt: true } as const;
  assert.equal(safeTimeOf(rows, 50, doubt), 0);
  rows.put(TRUSTED_TIME, '', 40);
  assert.deepEqual([safeTimeOf(rows, 50, doubt), safeTimeOf(rows, 30, doubt)], [40, 30]);
  assert.equal(safeTimeOf(rows, 50, undefined), 50);
});

test('a new version gets the default retention in days or years, unless it brings its own', () => {
  const rows = new MemoryRows();
  const mode = 'GOVERNANCE';
  const lockOf = (period: object, given?: object) =>
    lockOfNewVersion(
      rows.newBucket({ objectLock: { defaultRetention: { mode, ...period } } }),
      given,
      Date.UTC(2032, 0, 1),
    );
  assert.deepEqual(lockOf({ days: 2 }), { retention: { mode, untilMs: Date.UTC(2032, 0, 3) } });
  assert.deepEqual(lockOf({ years: 1 }, { hasLegalHold: true }), {
    hasLegalHold: true,
    retention: { mode, untilMs: Date.UTC(2033, 0, 1) },
  });
  const own = { retention: { mode, untilMs: 5 } } as const;
  assert.deepEqual(lockOf({ days: 2 }, own), own);
  assert.throws(() => lockOfNewVersion(rows.newBucket(), own, 0), /has no object lock/);
});

test('a locked version is not removed, even if no command has checked it (O-32)', async () => {
  const rows = new MemoryRows();
  const bucket = rows.newBucket({ versioning: 'enabled', objectLock: {} });
  const remove = async (mode: 'COMPLIANCE' | 'GOVERNANCE') => {
    await rows.write(bucket, mode, { lock: { retention: { mode, untilMs: 2000 } } });
    const slot = (await findSlot(rows, bucket, mode))!;
    return removeVersion(rows, slot, slot.row!, 1999);
  };
  await assert.rejects(remove('COMPLIANCE'), /a locked version would be removed/);
  await remove('GOVERNANCE');
  assert.deepEqual(rows.freed(), [2]);
});

test('after a rotation the new master key opens all secrets, and the old one none', () => {
  const rows = new MemoryRows();
  const old = keyringOf(0);
  const both = keyringOf(1, 0);
  assert.equal(old.canSeal(rows), false);
  assert.throws(() => old.seal(rows, 'secret', 'a'), /has no master key/);
  assert.throws(() => keyringOf().rotated(rows), /has no master key/);
  rows.put(KEYRING, '', old.rotated(rows));
  const first = old.seal(rows, 'secret', 'a');
  assert.deepEqual([old.neededIds(rows), both.neededIds(rows)], [[], old.ids]);
  rows.put(KEYRING, '', both.rotated(rows));
  const sealed = [first, both.seal(rows, 'secret', 'b')];
  assert.deepEqual(
    [both.neededIds(rows), old.canSeal(rows), both.canSeal(rows)],
    [[], false, true],
  );
  assert.deepEqual(
    sealed.map((one) => `${one[0]} ${keyringOf(1).unseal(rows, 'secret', one)}`),
    ['0 a', '1 b'],
  );
  assert.throws(() => old.unseal(rows, 'secret', first), { details: { lacksMasterKey: true } });
});

test('a rotation without a lost master key keeps what that key opens', () => {
  const rows = new MemoryRows();
  rows.put(KEYRING, '', keyringOf(0).rotated(rows));
  const sealed = keyringOf(0).seal(rows, 'token', 'a');
  rows.put(KEYRING, '', keyringOf(1).rotated(rows));
  assert.equal(keyringOf(1, 0).unseal(rows, 'token', sealed), 'a');
});

test("the key of an object is sealed for the log, unless it is under a client's key", () => {
  const rows = new MemoryRows();
  const keyring = keyringOf(0);
  rows.put(KEYRING, '', keyring.rotated(rows));
  for (const kind of ['store', 'customer'] as const) {
    const { cipher } = concealCipher(keyring)({ cipher: { kind, key: 'plain' } }, rows);
    assert.equal(cipher.key === 'plain', kind === 'customer');
    assert.deepEqual(revealCipher(keyring, rows, cipher), { kind, key: 'plain' });
  }
});

test('bytes must have a size that encryption gives, and be encrypted if their bucket is', () => {
  assert.deepEqual([sizeOf(29, false), sizeOf(29, true), sizeOf(0, true)], [29, 1, 0]);
  assert.throws(() => sizeOf(28, true), /no encrypted bytes have the size 28/);
  const bucket = new MemoryRows().newBucket({ isEncrypted: true });
  checkDefaultEncryption(bucket, true);
  const refusal = { details: { needsEncryption: true } };
  assert.throws(() => checkDefaultEncryption(bucket, false), refusal);
});
