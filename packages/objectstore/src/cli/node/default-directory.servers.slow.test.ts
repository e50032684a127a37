import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { temporaryFolder } from '../../drive/late-mount.test-support.js';
import { reservePorts } from '../../node/ports.js';
import { COMMAND_PATH } from '../../testing/node-process.js';

test('a store in the default directory does not hide the store of the disks', async (t) => {
  using folder = temporaryFolder();
  const { port, release } = await reservePorts();
  t.after(release);
  const start = async (...disks: string[]) => {
    const flags = [
      `--port=${port}`,
      '--s3-port=0',
      '--no-console',
      ...disks.map((one) => `--disk=${one}`),
    ];
    const child = spawn(process.execPath, [COMMAND_PATH, 'start', ...flags], { cwd: folder.path });
    let output = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (text) => {
        output += text;
        if (/is ready/.test(text)) child.kill();
      });
    }
    await once(child, 'close');
    return output;
  };
  assert.match(await start('a', 'b'), /is ready/);
  assert.match(await start(), /is ready/);
  assert.match(
    await start('a', 'c'),
    /objectstore-data, the default of --dir, holds another store/,
  );
  // The node of that directory can still get a disk, and start with it again.
  assert.match(await start('d'), /is ready/);
  assert.match(await start('d'), /is ready/);
});
