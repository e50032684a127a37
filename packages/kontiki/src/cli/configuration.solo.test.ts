import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER } from '../common/logger.js';
import type { MergedSettings } from '../config/file/merge.js';
import { computeChanges } from '../config/reconfiguration.js';
import { kontiki, temporaryFolder } from './cli.test-support.js';
import { loadServerConfiguration } from './configuration.js';

const CLIENTS = 'kontiki.access.clients';

async function fileWith(t: TestContext, content: string): Promise<string> {
  const file = join(await temporaryFolder(t), 'kontiki.conf');
  writeFileSync(file, content);
  return file;
}

function load(file: string, previous?: MergedSettings): MergedSettings & { err: string } {
  let err = '';
  const stream = { write: (text: string | Uint8Array) => (err += text) };
  const sources = { conf: [file], define: [], storage: ['/data'] };
  const io = { out: stream, err: stream };
  return { ...loadServerConfiguration(sources, io, NULL_LOGGER, previous), err };
}

test('config distinguishes an empty list from an unset one', async () => {
  const { out } = await kontiki('config', 'kontiki.access', '-D', `${CLIENTS}=`);
  assert.match(out, /^kontiki\.access\.clients is an empty list {2}\(-D\)$/m);
  assert.match(out, /^kontiki\.access\.peers not set {2}\(default\)$/m);
});

test('every --conf is read', async (t) => {
  const first = await fileWith(t, `${CLIENTS}=shop`);
  const second = await fileWith(t, 'raft.server.log.purge.gap=7');
  const { out, err } = await kontiki('config', '--set', '--conf', first, '--conf', second);
  assert.equal(err, '');
  assert.ok(out.includes(`${CLIENTS} = shop  (${first})`), out);
  assert.ok(out.includes(`purge.gap = 7  (${second})`), out);
});

test('-D is checked like a line of a file', async (t) => {
  for (const define of [`${CLIENTS}="shop"`, 'kontiki.access.client=a', `a=1 -D ${CLIENTS}=b`]) {
    const { code, err } = await kontiki('config', '--set', '-D', define);
    assert.equal(code, 2);
    assert.match(err, /^kontiki config: -D: .*kontiki\.access\.clients/);
  }
  const foreign = await kontiki('config', '--set', '-D', 'a=1', '-D', 'java.io.tmpdir=/t');
  assert.equal(foreign.err, 'warning: -D: unknown key a: Kontiki does not read it\n');
  const file = await fileWith(t, `${CLIENTS}=shop`);
  const masked = await kontiki('config', '--set', '--conf', file, '-D', `${CLIENTS}=*`);
  assert.equal(masked.err, `warning: ${file}:1: ${CLIENTS} is overridden by -D\n`);
});

test('-D cannot change a final setting', async (t) => {
  const property = `<property name="${CLIENTS}" value="shop" final="true"/>`;
  const file = await fileWith(t, `<configuration>${property}</configuration>`);
  const { code, err } = await kontiki('config', '--conf', file, '-D', `${CLIENTS}=*`);
  assert.equal(code, 2);
  assert.ok(err.includes(`is final at ${file}:1`), err);
});

test('values that contradict each other are refused with file and line', async (t) => {
  const file = await fileWith(t, '\nraft.server.rpc.timeout.min=1s');
  const own = ['-i', 'n0', '-r', 'n0:127.0.0.1:1', '-m', 'counter', '-s', `${file}.data`];
  for (const command of [['config'], ['server', ...own]]) {
    const { code, err } = await kontiki(...command, '--conf', file);
    assert.equal(code, 2);
    assert.ok(err.includes(`: ${file}:2: raft.server.rpc.timeout.max = 300 and`), err);
  }
});

test('an access rule in the environment is refused unless a setting reads it', async (t) => {
  process.env['KONTIKI_ACCESS_CLIENTS'] = 'shop';
  t.after(() => delete process.env['KONTIKI_ACCESS_CLIENTS']);
  const { code, err } = await kontiki('config', '--set');
  assert.equal(code, 2);
  assert.match(err, /environment: KONTIKI_ACCESS_CLIENTS is not read/);
  const read = await kontiki('config', '--set', '-D', `${CLIENTS}=\${env.KONTIKI_ACCESS_CLIENTS}`);
  assert.match(read.out, /^kontiki\.access\.clients = shop /);
});

test('overriding a storage directory with --storage prints a warning', async (t) => {
  const file = await fileWith(t, 'raft.server.storage.dir=/elsewhere');
  const { properties, err } = load(file);
  assert.deepEqual(properties.get('raft.server.storage.dir'), ['/data']);
  assert.equal(err, `warning: ${file}:1: raft.server.storage.dir is overridden by --storage\n`);
});

test('a reload lifts an access rule only when its line was removed', async (t) => {
  const file = await fileWith(t, `${CLIENTS}=shop`);
  const first = load(file);
  writeFileSync(file, '');
  assert.throws(() => load(file, first), /clients would be lifted, as the file has no settings/);
  writeFileSync(file, 'kontki.access.clients=shop');
  assert.throws(() => load(file, first), /clients would be lifted, as its name seems to be/);
  writeFileSync(file, 'raft.server.log.purge.gap=7');
  assert.match(load(file, first).err, /clients is no longer set, so its default applies\n$/);
});

test('a reload notices a change in a referenced variable', async (t) => {
  const file = await fileWith(t, `names=shop,billing\n${CLIENTS}=\${names}`);
  const first = load(file);
  writeFileSync(file, `names=shop\n${CLIENTS}=\${names}`);
  const changes = computeChanges(first.properties, load(file, first).properties);
  assert.equal(changes.find(({ name }) => name === CLIENTS)?.newValue, 'shop');
});
