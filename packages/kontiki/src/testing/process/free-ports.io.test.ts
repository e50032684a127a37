import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { findFreePorts } from './free-ports.js';

test('returns distinct ports that can be bound', async () => {
  const ports = await findFreePorts(6);
  assert.equal(new Set(ports).size, 6);
  const servers = await Promise.all(
    ports.map((port) => {
      const server = createServer();
      return new Promise<typeof server>((resolve, reject) => {
        server.once('error', reject);
        server.listen(port, '127.0.0.1', () => resolve(server));
      });
    }),
  );
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
});

test('never returns a port twice, in this or another process, even if it is unbound', async () => {
  const module = new URL('free-ports.js', import.meta.url).href;
  const script = `import { findFreePorts } from '${module}';
    const calls = await Promise.all([findFreePorts(40), findFreePorts(40)]);
    console.log(JSON.stringify(calls.flat()));
    process.stdin.once('end', () => process.exit()).resume();`;
  const run = promisify(execFile);
  const others = Array.from({ length: 3 }, () =>
    run(process.execPath, ['--input-type=module', '--eval', script]),
  );
  // Each process keeps its ports until all have found theirs.
  const found = others.map(
    ({ child }) =>
      new Promise<number[]>((resolve) =>
        child.stdout?.once('data', (line) => resolve(JSON.parse(line))),
      ),
  );
  const ports = (await Promise.all([findFreePorts(40), ...found])).flat();
  for (const { child } of others) child.stdin?.end();
  await Promise.all(others);
  assert.equal(ports.length, 40 + 3 * 80);
  assert.equal(new Set(ports).size, ports.length);
});
