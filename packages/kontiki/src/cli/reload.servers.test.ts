import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { freePorts, startServer, stopped, temporaryFolder } from './cli.test-support.js';

const skip = process.platform === 'win32' && 'Windows has no SIGHUP';

test('SIGHUP makes a server reload its configuration', { skip }, async (t) => {
  const folder = await temporaryFolder(t);
  const conf = join(folder, 'server.properties');
  await writeFile(conf, 'kontiki.log.level = error\n');
  const [port] = await freePorts(1);
  const peers = ['--id', 'n0', '--peers', `n0:127.0.0.1:${port}`, '-m', 'counter'];
  const server = await startServer(t, ...peers, '--storage', join(folder, 'n0'), '--conf', conf);
  assert.ok(server.stderr !== null);
  const lines: string[] = [];
  const reloaded = (async () => {
    for await (const line of createInterface({ input: server.stderr ?? assert.fail() })) {
      lines.push(line);
      if (line.includes('read the configuration')) return;
    }
  })();
  const changed = {
    'kontiki.log.level': 'info',
    'raft.server.snapshot.auto.trigger.threshold': '1234',
    'raft.server.rpc.timeout.min': '1s',
  };
  const entries = Object.entries(changed).map(([key, value]) => `${key} = ${value}\n`);
  await writeFile(conf, entries.join(''));
  server.kill('SIGHUP');
  await reloaded;
  const text = lines.join('\n');
  assert.match(text, /changed kontiki\.log\.level from "error" to "info"/);
  assert.match(text, /changed raft\.server\.snapshot\.auto\.trigger\.threshold from "<default>"/);
  assert.match(text, /timeout\.min from "<default>" to "1s": Property is not reconfigurable/);
  assert.match(text, /read the configuration: 2 of 3 changes applied; correct the others/);
  assert.equal(await stopped(server, 'SIGTERM'), 0);
});

test('SIGHUP does no harm to a server that is still starting', { skip }, async (t) => {
  const folder = await temporaryFolder(t);
  const module = join(folder, 'machine.mjs');
  const counter = new URL('../examples/counter/index.js', import.meta.url).href;
  const machine = `export { CounterStateMachine as default } from '${counter}';`;
  await writeFile(module, `${machine}\nprocess.kill(process.pid, 'SIGHUP');\n`);
  const [port] = await freePorts(1);
  const own = ['--id', 'n0', '--peers', `n0:127.0.0.1:${port}`, '--storage', join(folder, 'n0')];
  const server = await startServer(t, ...own, '-m', module);
  assert.equal(await stopped(server, 'SIGTERM'), 0);
});
