/** Starts on drives that MinIO has used again since the import (spec: O-100h). */
import assert from 'node:assert/strict';
import { mkdirSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { KMS_KEY, ROOT, VARIABLES } from '../../minio/test/content.test-support.js';
import { drivesFor } from '../../minio/test/importing.test-support.js';
import { reservePorts } from '../../node/ports.js';
import { startNode } from '../../node/store-node.js';
import { settleOnMinioVolume } from './minio-volume.js';

Object.assign(process.env, VARIABLES);

async function volume(t: TestContext) {
  const disks = drivesFor(t, /locked|nothing/);
  const { port, release } = await reservePorts();
  t.after(release);
  const options = { disks, port, s3: { port: 0 }, accessKey: ROOT, masterKeys: [KMS_KEY] };
  const settle = (mode: string) => {
    process.env['KONTIKI_IMPORT_MINIO'] = mode;
    return settleOnMinioVolume(options, t.signal);
  };
  // MinIO's clock may be behind.
  let seconds = 2000;
  return {
    disks,
    settle,
    runMinio(...removed: string[]): void {
      for (const disk of disks) {
        for (const path of removed) rmSync(join(disk, path), { recursive: true });
        mkdirSync(join(disk, '.minio.sys/tmp'), { recursive: true });
        utimesSync(join(disk, '.minio.sys/tmp'), ++seconds, seconds);
      }
    },
    async refusal(mode: string, expected: RegExp) {
      const text = await settle(mode).then(
        () => 'it has started',
        ({ message }) => message,
      );
      assert.match(text, expected);
      return { afresh: `${/afresh-\w+/.exec(text)}`, keep: `${/keep-\w+/.exec(text)}` };
    },
  };
}

test("a start refuses MinIO's later changes, and each answer counts once", async (t) => {
  const { disks, settle, runMinio, refusal } = await volume(t);
  const options = await settle('on');
  runMinio('nothing');
  await settle('off');
  runMinio('.minio.sys/config/iam/users/dave');
  const { keep } = await refusal('partial', /^MinIO has changed its users or settings since/);
  for (const mode of [keep, 'off']) await settle(mode);
  runMinio('locked/free', '.minio.sys/buckets/nothing');
  const { afresh } = await refusal(keep, /the bucket locked, the bucket nothing since/);
  {
    await using _running = await startNode(options);
    await refusal(afresh, /another node is using/);
  }
  const aside = afresh.replace('afresh', '.kontiki-trial');
  renameSync(join(disks[0]!, '.kontiki'), join(disks[0]!, aside));
  await refusal('on', /set aside on some/);
  {
    await using node = await startNode(await settle(afresh));
    assert.equal(await node.client.head('locked', 'free'), undefined);
    assert.equal((await node.client.head('locked', 'held'))?.size, 9);
  }
  {
    const ofTrial = { ...options, disks: disks.map((disk) => join(disk, aside)) };
    await using trial = await startNode(await settleOnMinioVolume(ofTrial, t.signal));
    assert.ok((await trial.client.getBytes('locked', 'free')).length > 0);
  }
  runMinio('locked/held');
  await refusal(afresh, /^MinIO has changed the bucket locked since/);
});

test('after an import by release 0.3.0, any run of MinIO needs an answer', async (t) => {
  const { disks, settle, runMinio, refusal } = await volume(t);
  const path = join(disks[0]!, '.kontiki/minio-import.json');
  runMinio();
  mkdirSync(join(path, '..'));
  writeFileSync(path, '{"source":"s","finished":"2026-01-01T00:00:00.000Z"}');
  await settle('on');
  utimesSync(path, 1000, 1000);
  const { keep } = await refusal('on', /nothing records what it had then/);
  for (const mode of [keep, 'on']) await settle(mode);
});
