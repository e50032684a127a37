/**
 * A change of the user waits for every thread of the process, also for one that hangs on a drive.
 * So before it, another process finds out which folders this one must not touch.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Logger } from 'kontiki';
import { noteHanging } from '../../node/startup/folder-looks.js';

const PATIENCE_MS = 15_000;

/** Prints the paths that have not answered. An error is an answer. */
const PROBE = `
const { lstat, readdir } = require('node:fs/promises');
const waiting = new Set(process.argv.slice(1));
const look = async (path) => {
  for (const name of (await readdir(path)).slice(0, 100)) await lstat(path + '/' + name);
};
const looks = [...waiting].map((path) => look(path).finally(() => waiting.delete(path)));
const late = new Promise((done) => setTimeout(done, ${PATIENCE_MS}));
Promise.race([Promise.allSettled(looks), late]).then(() => {
  console.log(JSON.stringify([...waiting]));
});`;

export async function findHungFolders(paths: readonly string[], logger: Logger): Promise<void> {
  const child = spawn(process.execPath, ['--eval', PROBE, '--', ...paths], {
    env: { ...process.env, NODE_OPTIONS: '', UV_THREADPOOL_SIZE: `${paths.length}` },
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  child.on('error', ({ message }) => logger.log('warn', `the drives were not tried: ${message}`));
  const { value = '[]' } = await createInterface(child.stdout)[Symbol.asyncIterator]().next();
  // It may not end before the drive answers.
  child.kill('SIGKILL');
  child.stdout.destroy();
  child.unref();
  for (const path of JSON.parse(value) as string[]) {
    logger.log('warn', `${path} does not answer`);
    noteHanging(path);
  }
}
