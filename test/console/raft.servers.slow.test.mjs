/** The web console in Chromium, against a Raft group of real processes. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { eventually, ProcessCluster } from 'kontiki/testing';
import { REPOSITORY } from '../../scripts/lib/files.mjs';
import { assertFitsPhone, open, options, useBrowser, WAIT_MS } from './console-window.mjs';

useBrowser();

async function startCommand(t, ...args) {
  const command = join(REPOSITORY, 'packages/console/bin/kontiki-console.js');
  const child = spawn(process.execPath, [command, '--port', '0', '--json', ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  t.after(() => child.kill('SIGKILL'));
  for await (const line of createInterface(child.stdout))
    return { child, exited, ...JSON.parse(line) };
  throw new Error(`kontiki-console ended with ${await exited}`);
}

test('a Raft group: log in, kill the leader, lose the console', options, async (t) => {
  const cluster = await ProcessCluster.start({ stateMachine: 'counter', tls: false });
  t.after(() => cluster.kill());
  const web = await startCommand(t, '--peers', cluster.peers[0].address, '--allow-changes');
  const { page, problems, role, see } = await open(t, web.url);

  await page.getByLabel('Token').fill('not the token');
  await page.keyboard.press('Enter');
  await see('The token is wrong');
  assert.equal((await page.request.get(`${web.url}/api/raft/groups`)).status(), 401);
  await page.goto(web.loginUrl);
  await role('link', cluster.group.groupId.uuid).press('Enter');
  assert.equal(page.url().includes(web.token), false);

  const picture = role('img', /^n\d leads, and replicates to n\d, n\d$/);
  const leader = (await picture.getAttribute('aria-label')).slice(0, 2);
  await cluster.killServer(leader);
  await role('img', new RegExp(`^(?!${leader})n\\d leads`)).waitFor();
  await role('row', new RegExp(`^${leader} .* No reply`)).waitFor();
  await see(new RegExp(`^(?!${leader})n\\d became leader in term`));
  await see(`Next: start ${leader}`);
  await assertFitsPhone(page);

  await role('button', `Remove ${leader}`).click();
  await page.keyboard.press('Escape');
  await role('dialog').waitFor({ state: 'hidden' });
  await role('button', `Remove ${leader}`).click();
  // An election on a busy machine may get in the way of one attempt.
  await eventually(
    'the member is removed',
    async () => {
      const [reply] = await Promise.all([
        page.waitForResponse('**/api/raft/actions'),
        role('button', 'Remove member').click(),
      ]);
      return reply.ok() || (await reply.text()).includes('is not a member');
    },
    WAIT_MS,
  );
  await see(`${leader} left the group`);

  web.child.kill('SIGTERM');
  assert.deepEqual(await web.exited, [0, null]);
  await see('Connection lost');
  assert.equal(await page.getByText(/^(Healthy|Leader)$/).count(), 0);
  assert.deepEqual(problems, []);
});
