/** Pages of the documentation whose code is run. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { REPOSITORY } from '../../../scripts/lib/files.mjs';

const BLOCK = /^```js\n(.*?)^```$/gms;
const FILE_NAME = /^\/\/ (\S+\.mjs)\n/;

/**
 * The code blocks of a page by file: a block that starts with `// NAME.mjs` begins that file, and
 * later blocks continue it.
 */
async function filesOf(page, firstName) {
  const text = await readFile(join(REPOSITORY, 'docs', page), 'utf8');
  const files = new Map();
  let name = firstName;
  for (const [, code] of text.matchAll(BLOCK)) {
    name = FILE_NAME.exec(code)?.[1] ?? name;
    files.set(name, (files.get(name) ?? '') + code);
  }
  assert.ok(files.size > 0, `${page} has no code`);
  return files;
}

/** Runs a page's file in its own folder for test `t`, expects success, and returns the output. */
export async function runPage(t, page, name) {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-page-'));
  t.after(() => rm(folder, { recursive: true, force: true, maxRetries: 10 }));
  for (const [file, code] of await filesOf(page, name)) await writeFile(join(folder, file), code);
  await symlink(join(REPOSITORY, 'node_modules'), join(folder, 'node_modules'), 'junction');
  // The child must not attach to the test runner of this process.
  const { NODE_TEST_CONTEXT: _context, ...environment } = process.env;
  const child = spawn(process.execPath, [join(folder, name)], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...environment, TMPDIR: folder, TEMP: folder },
  });
  t.after(() => child.kill());
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (data) => {
      output += data;
    });
  }
  const [code] = await once(child, 'close');
  assert.equal(code, 0, output);
  return output;
}
