import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { Program } from './program.js';

const directory = mkdtempSync(join(tmpdir(), 'kontiki-program-'));
after(() => rmSync(directory, { recursive: true }));

const TIMEOUT_MS = 60_000;

function run(script: string): Program {
  return new Program({
    name: 'script',
    command: process.execPath,
    arguments: ['-e', script],
    logPath: join(directory, 'log'),
  });
}

test('events come in order, and what is sent arrives', async () => {
  const program = run(`
    console.log(JSON.stringify({ event: 'ready' }));
    console.log('anything else');
    process.stdin.once('data', (data) =>
      console.log(JSON.stringify({ event: 'done', text: String(data) })));
  `);
  await program.event('ready', TIMEOUT_MS);
  program.send('hello');
  assert.equal((await program.event('done', TIMEOUT_MS))['text'], 'hello\n');
  await program.kill();
});

test('progress is delivered while another event is awaited', async () => {
  const program = run(`
    console.log(JSON.stringify({ event: 'progress', perSecond: 7 }));
    process.stdin.once('data', () => console.log(JSON.stringify({ event: 'done' })));
  `);
  const rates: number[] = [];
  program.onProgress = (perSecond) => {
    rates.push(perSecond);
    program.send('seen');
  };
  await program.event('done', TIMEOUT_MS);
  assert.deepEqual(rates, [7]);
  await program.kill();
});

test('the error for a failed program has the end of its log', async () => {
  const program = run(`console.error('the reason'); process.exit(3)`);
  await assert.rejects(program.event('ready', TIMEOUT_MS), /exited with 3;.*the reason/s);
});

test('waiting for an event ends on a timeout, and when the program is killed', async () => {
  const program = run('setInterval(() => undefined, 1000)');
  await assert.rejects(program.event('ready', 1), /did not report "ready" within 1 ms/);
  await Promise.all([assert.rejects(program.failure(), /SIGKILL/), program.kill()]);
});
