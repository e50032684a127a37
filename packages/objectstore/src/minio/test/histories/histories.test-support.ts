/**
 * Drives a real MinIO through a random history, imports its drives, and lets that MinIO judge the
 * store. `KONTIKI_TEST_HISTORIES` names the seeds, such as `7` or `1-200`. A seed fixes the
 * release, the drives and the requests, but not when MinIO heals a drive.
 */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { delimiter, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SeededRandom } from 'kontiki/testing';
import { startObjectStore } from '../../../node/embedded.js';
import { reservePorts } from '../../../node/ports.js';
import { KMS_KEY, ROOT } from '../content.test-support.js';
import { leftOutIn, runImport, runVerify } from '../importing.test-support.js';
import { ACCESS_STEPS, addIdentities } from './access-steps.test-support.js';
import { driveStates } from './drive-states.test-support.js';
import { Judge } from './judge.test-support.js';
import { BUCKETS, OBJECT_STEPS, type Scene } from './object-steps.test-support.js';
import { Refusal, writerAt } from './requests.test-support.js';
import { objectDifferences, rightDifferences } from './verdict.test-support.js';

const STEPS_PER_START = 35;
const DRIVE_COUNTS = [4, 1, 8, 5];
const STEPS = Object.values({ ...OBJECT_STEPS, ...ACCESS_STEPS }).flatMap(([weight, step]) =>
  Array.from({ length: weight }, () => step),
);
const { CLIENT_HELPERS = '', KONTIKI_TEST_HISTORIES: seeds = '0-3' } = process.env;
const PROGRAMS = CLIENT_HELPERS.split(delimiter).map((folder) => join(folder, 'minio'));

function restart({ random, judge }: Scene): Promise<void> {
  const onOff = (percent: number): string => (random.chance(percent) ? 'on' : 'off');
  return judge.restart({
    MINIO_COMPRESSION_ENABLE: onOff(50),
    MINIO_COMPRESSION_ALLOW_ENCRYPTION: onOff(70),
    MINIO_KMS_AUTO_ENCRYPTION: onOff(15),
    ...(judge.drives.length > 1 && { MINIO_STORAGE_CLASS_STANDARD: random.pick(['EC:1', 'EC:2']) }),
  });
}

async function writeHistory(scene: Scene): Promise<void> {
  const { random, s3, judge } = scene;
  await restart(scene);
  for (const Bucket of BUCKETS) {
    await s3.createBucket({ Bucket, ObjectLockEnabledForBucket: Bucket === 'locked' });
  }
  await addIdentities(scene);
  const refusals: string[] = [];
  const weakDrive = random.pick(judge.drives)!;
  const steps = 3 * STEPS_PER_START;
  for (let step = 1; step < steps; step++) {
    if (step === 15) await judge.shell.sh('mc version enable old/history');
    if (step % STEPS_PER_START === 0) await restart(scene);
    if (random.chance(2)) judge.pullDrive(weakDrive);
    // A step has its own numbers, so that a refusal does not change the later steps.
    const own = { ...scene, random: new SeededRandom(random.nextUint32()) };
    await random.pick(STEPS)!(own).catch((error) => {
      const isReply = error instanceof Refusal || error.$metadata !== undefined;
      if (!isReply && !/^mc: <ERROR>/m.test(error.message)) throw error;
      judge.trace.push(`refused: ${error.message.trim()}`);
      refusals.push(error.message);
    });
  }
  assert.ok(refusals.length < steps / 2, `MinIO has refused most steps:\n${refusals.join('\n')}`);
  await judge.stop();
}

async function tryHistory(t: TestContext, seed: number, program: string, driveCount: number) {
  const { port, release } = await reservePorts();
  t.after(release);
  await using judge = new Judge(program, port, driveCount);
  const random = new SeededRandom(seed);
  const uploaded = new Set([hash('md5', '')]);
  await writeHistory({ random, uploaded, judge, s3: writerAt(judge.url, judge.trace) });
  const options = { accessKey: ROOT, masterKeys: [KMS_KEY], s3: { allowAnonymousWrites: true } };
  await using store = await startObjectStore(options);
  const drives = random.shuffle(judge.drives);
  const { inventory, remarks } = await runImport(store, drives);
  const { equal, superseded, leftOut } = await runVerify(store, drives);
  for (const { kind, subject, text } of remarks) t.diagnostic(`${kind}: ${subject}: ${text}`);
  const states = await driveStates(judge.drives);
  await judge.restart();
  t.diagnostic(`${equal} versions`);
  const at = { ours: store.endpoint, minios: judge.url };
  let differences = await objectDifferences(at, remarks, uploaded);
  // MinIO may take tags and locks from a drive that has missed their change. The other drives have
  // all that it has acknowledged, so all replies must then be those that it gives from them.
  if (differences.length > 0 && judge.pullStaleDrive()) {
    for (const one of differences) t.diagnostic(`with the stale drive: ${one}`);
    differences = await objectDifferences(at, remarks, uploaded);
  }
  differences.push(...(await rightDifferences(at, remarks, inventory.identities)));
  if (differences.length > 0) {
    for (const line of [...judge.trace, ...states]) t.diagnostic(line);
    const { buckets, identities } = inventory;
    t.diagnostic(JSON.stringify({ ...identities, policies: undefined }));
    for (const [name, text] of identities.policies) t.diagnostic(`${name}: ${text}`);
    for (const { name, settings } of buckets) t.diagnostic(`${name}: ${settings.policy}`);
    assert.fail(`ours, and then MinIO's:\n${differences.join('\n')}`);
  }
  assert.deepEqual([superseded, leftOut], [0, leftOutIn(remarks.filter((one) => one.versionId))]);
}

const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(seeds) ?? [];
assert.ok(Number(first) <= Number(last), 'KONTIKI_TEST_HISTORIES: write a seed, or FIRST-LAST');
for (let seed = Number(first); seed <= Number(last); seed++) {
  const driveCount = DRIVE_COUNTS[(seed >> 1) % DRIVE_COUNTS.length]!;
  const release = seed % 2 ? 'oldest' : 'newest';
  const title = `history ${seed}: the ${release} MinIO, drives: ${driveCount}`;
  test(title, (t) => tryHistory(t, seed, PROGRAMS[seed % 2]!, driveCount));
}
