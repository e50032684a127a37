/** Follows the page on moving a group from Ratis to Kontiki, with running servers. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { delimiter } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { eventually } from 'kontiki/testing';
import { ExampleGroup } from './example-group.js';

const REPOSITORY = new URL('../../../', import.meta.url);
const PAGE = new URL('docs/moving-from-ratis.md', REPOSITORY);
const COMMANDS = fileURLToPath(new URL('node_modules/.bin', REPOSITORY));

test('three Java servers become Kontiki servers by the commands of the page', async (t) => {
  const blocks = readFileSync(PAGE, 'utf8').matchAll(/^```sh\n(.*?)^```$/gms);
  const [status = '', server = '', read = ''] = [...blocks].map(([, commands]) => commands);
  await using group = await ExampleGroup.start('arithmetic', ['java', 'java', 'java']);
  const PATH = `${COMMANDS}${delimiter}${process.env['PATH']}`;
  const env = { ...process.env, PATH, PEERS: group.peersText, STORAGE: group.directory };
  const run = async (commands: string): Promise<string> =>
    (await promisify(execFile)('bash', ['-eu', '-c', commands], { env })).stdout;

  assert.equal(await group.kontiki('assign', '--name', 'x', '--value', '2.5'), 'x=2.5\n');
  // The Ratis example has 150 ms timeouts, so on a busy machine a check may hit an election.
  let seen = '';
  await eventually(
    () => `the status names a leader:\n${seen}`,
    async () => {
      seen = await run(status);
      return /leader n[012]/.test(seen);
    },
  );
  for (const id of ['n0', 'n1', 'n2']) {
    await group.killServer(id);
    const commands = server.replaceAll('n0', id);
    const shell = spawn('bash', ['-eu', '-c', commands], { env, stdio: 'ignore', detached: true });
    const { pid } = shell;
    assert.ok(pid !== undefined);
    // The server is in the process group of the shell that started it, which has exited.
    t.after(() => process.kill(-pid, 'SIGKILL'));
    assert.equal(await run(read.replaceAll('n0', id)), 'x=2.5\n');
  }
  assert.equal(await group.kontiki('assign', '--name', 'y', '--value', 'x+1'), 'y=3.5\n');
});
