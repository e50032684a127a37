import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { IO_THREAD, readThreadTimes } from '../threads.js';
import { killPrograms, Program } from './program.js';

const directory = mkdtempSync(join(tmpdir(), 'kontiki-program-'));
after(() => rmSync(directory, { recursive: true }));

const PATIENCE_MS = 60_000;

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
    console.log('ready n0');
    console.log('anything else');
    process.stdin.once('data', (data) =>
      console.log(JSON.stringify({ event: 'done', text: String(data) })));
  `);
  await program.event('ready', PATIENCE_MS);
  program.send('hello');
  assert.equal((await program.event('done', PATIENCE_MS))['text'], 'hello\n');
  await program.kill();
});

test('progress is told at once, while another event is waited for', async () => {
  const program = run(`
    console.log(JSON.stringify({ event: 'progress', perSecond: 7 }));
    process.stdin.once('data', () => console.log(JSON.stringify({ event: 'done' })));
  `);
  const rates: number[] = [];
  program.onProgress = (perSecond) => {
    rates.push(perSecond);
    program.send('seen');
  };
  await program.event('done', PATIENCE_MS);
  assert.deepEqual(rates, [7]);
  await program.kill();
});

test('who waits for a program that fails gets the end of its log', async () => {
  const program = run(`console.error('the reason'); process.exit(3)`);
  await assert.rejects(program.event('ready', PATIENCE_MS), /ended with 3;.*the reason/s);
});

test('who waits for a program that is killed is told', async () => {
  const program = run('setInterval(() => undefined, 1000)');
  const ready = program.event('ready', PATIENCE_MS);
  killPrograms();
  await assert.rejects(ready, /SIGKILL/);
});

const onLinux = { skip: process.platform !== 'linux' };

test('threads that a Node program starts itself can be told from others', onLinux, async () => {
  const pacer = new URL('../pacer.js', import.meta.url).href;
  const program = run(`
    import(${JSON.stringify(pacer)})
      .then(({ Pacer }) => Pacer.start(1_000))
      .then(() => console.log('ready to be looked at'));
  `);
  await program.event('ready', PATIENCE_MS);
  const names = [...readThreadTimes(program.pid).values()].map(({ name }) => name);
  assert.equal(names.filter((name) => name === IO_THREAD).length, 1);
  await program.kill();
});
