import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { sites } from '../../site/test/stores.test-support.js';
import { COMMAND_PATH } from '../../testing/index.js';

test('the commands of site and audit help somebody who makes mistakes', async () => {
  await using world = sites();
  const audit = { file: `${world.root}/audit.log` };
  const { client, node } = await world.start('source', { buckets: ['data'], audit });
  const run = (...args: string[]) =>
    new Promise<string>((resolve) => {
      const options = { cwd: world.root, env: { ...process.env, KONTIKI_NODE: node.address } };
      execFile(process.execPath, [COMMAND_PATH, ...args], options, (error, out, problems) =>
        resolve(`${error?.code ?? 0}: ${out}${problems}`),
      );
    });
  const site = (...args: string[]) => run('site', ...args, '--key-file', 'copy.key');
  const keyFile = `${world.root}/copy.key`;
  await client.put('data', 'odd//name', 'odd');
  assert.match(await site('set', 'copy', '--except', 'typo'), /^1: \S+ there is no bucket typo/);
  assert.equal(existsSync(keyFile), false);
  assert.match(await site('set', 'copy', '--every', '1d'), /copy.key has a new copy key/);
  assert.match(await run('site', 'set', 'copy', '--key-file', 'typo'), /typo does not exist/);
  await client.admin.site.sync();
  const [rows] = world.files('rows/');
  await client.put('data', 'plain', 'text');
  await client.admin.site.sync();

  assert.equal(await site('get', 'copy', 'data/odd//name', '-', '--history', '0001'), '0: odd');
  assert.match(await site('get', 'copy', 'data', 'saved'), /and - in place of the folder/);
  assert.match(await site('get', 'copy', 'data/plain', 'saved'), /has replaced 1 file/);

  const records = await run('audit', '--limit', '100');
  assert.match(records, /SiteSet +NoSuchBucket .*url=\S+copy except=typo/);
  assert.ok(!readFileSync(audit.file, 'utf8').includes(readFileSync(keyFile, 'utf8').trim()));
  const none = /reached back to 20.*\n.*records nothing while.*\n.*no bucket dtaa now/;
  assert.match(await run('audit', 's3://dtaa/x'), none);

  rmSync(`${world.access.url}/${rows}`);
  assert.match(
    await site('verify', 'copy'),
    /^1: .*later point.*Damaged points: [2-9].*No point is whole/s,
  );
});
