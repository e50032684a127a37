import { equal } from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { NULL_LOGGER } from 'kontiki';
import { eventually } from 'kontiki/testing';
import { machineFileSystem } from '../rpc/file-system.js';
import { OpenFiles } from './open-files.js';

const real = machineFileSystem();

async function setUp(t: TestContext, fs = real) {
  const folder = await mkdtemp(`${tmpdir()}/kontiki-open-files-`);
  const files = new OpenFiles(fs, 4, NULL_LOGGER);
  t.after(() => files.close().then(() => rm(folder, { recursive: true })));
  const [from, path] = [`${folder}/new`, `${folder}/old`];
  await Promise.all([writeFile(from, 'new'), writeFile(path, 'old')]);
  const buffer = Buffer.alloc(3);
  const read = () => files.read(path, buffer, 0).then(() => buffer.toString());
  equal(await read(), 'old');
  return { files, from, path, read };
}

test('a file is replaced although a reader has it open', async (t) => {
  const { files, from, path, read } = await setUp(t);
  await Promise.all([files.use(path, 'existing', () => sleep(100)), files.replace(from, path)]);
  equal(await read(), 'new');
});

test('a file that is being replaced is not kept open, also after a further read', async (t) => {
  let handles = 0;
  const open = async (path, flags) => {
    const file = await real.open(path, flags);
    handles++;
    return { read: file.read.bind(file), close: () => file.close().then(() => handles--) };
  };
  const rename = async (from, to) => {
    await eventually('the cached file is closed', () => handles === 0);
    equal(await read(), 'old');
    await eventually('it is closed again', () => handles === 0);
    await real.rename(from, to);
  };
  const { files, from, path, read } = await setUp(t, { open, rename } as never);
  await files.replace(from, path);
  equal(await read(), 'new');
});

test('the file that was used least recently is closed first', async () => {
  const opened: string[] = [];
  const open = async (path: string) => {
    opened.push(path);
    return { close: async () => undefined };
  };
  const files = new OpenFiles({ open } as never, 2, NULL_LOGGER);
  for (const path of 'aabbacab') await files.use(path, 'read', async () => undefined);
  equal(opened.join(''), 'abcb');
});
