import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { kontiki, temporaryFolder } from './cli.test-support.js';

const PEERS = ['--peers', 'n0:127.0.0.1:6000,n1:127.0.0.1:6001'];
const STORED = ['--storage', 'unused'];
const SERVER = ['server', '--id', 'n0', ...PEERS, ...STORED];

const SEE_SERVER = 'see `kontiki server --help`';

/** Invalid arguments and their one-line errors. */
const BAD: readonly (readonly [args: readonly string[], line: string])[] = [
  [['serve'], "kontiki: unknown command 'serve'; did you mean server?"],
  [
    [...SERVER, '-m', 'counter', '--bogus'],
    `kontiki server: unknown option '--bogus'; ${SEE_SERVER}`,
  ],
  [
    [...SERVER, '-m', 'counter', '--pears', 'x'],
    "kontiki server: unknown option '--pears'; did you mean --peers?",
  ],
  [
    ['server', ...PEERS, ...STORED],
    `kontiki server: required option '-i, --id <name>' not specified; ${SEE_SERVER}`,
  ],
  [
    SERVER,
    `kontiki server: required option '-m, --stateMachine <name>' not specified; ${SEE_SERVER}`,
  ],
  [
    ['server', '--id', 'n7', ...PEERS, ...STORED, '-m', 'counter'],
    'kontiki server: --id n7 is not one of the peers n0, n1',
  ],
  [
    ['server', '--id', 'n0', '--peers', 'n0', ...STORED, '-m', 'counter'],
    "kontiki server: option '-r, --peers <list>' argument 'n0' is invalid. Raft peer n0 is not a " +
      'legitimate format. (format: name:host:port:dataStreamPort:clientPort:adminPort); ' +
      SEE_SERVER,
  ],
  [
    [...SERVER, '-m', 'counter', '-g', ''],
    "kontiki server: option '-g, --raftGroup <id>' argument '' is invalid. " +
      `a group is named by text or a RaftGroupId, not empty text; ${SEE_SERVER}`,
  ],
  [
    [...SERVER, '-m', 'counter', '-m', 'filestore', '-g', 'demoRaftGroup123'],
    'kontiki server: --raftGroup and --stateMachine must be given in pairs, but there are 1 and 2',
  ],
  [
    [
      ...SERVER,
      ...['-m', 'counter', '-g', 'demoRaftGroup123'],
      ...['-m', 'counter', '-g', 'demoRaftGroup123'],
    ],
    'kontiki server: --raftGroup 64656d6f-5261-6674-4772-6f7570313233 is given twice',
  ],
  [
    [...SERVER, '-m', './nowhere.js'],
    'kontiki server: cannot load --stateMachine ./nowhere.js: no such file',
  ],
  [
    [...SERVER, '-m', 'countr'],
    'kontiki server: cannot load --stateMachine countr: no such file, ' +
      'nor one of counter, filestore, arithmetic, store',
  ],
  [
    ['server', '--id', 'n0', ...PEERS, '--storage', '/data/a,b', '-m', 'counter'],
    "kontiki server: option '-s, --storage <dir>' argument '/data/a,b' is invalid. It must not " +
      'contain a comma; pass --storage once for each directory. See `kontiki server --help`',
  ],
  [
    [...SERVER, '-m', 'counter', '--tls-crl', 'nowhere.pem'],
    'kontiki server: --tls-crl needs --tls-ca',
  ],
  [
    [...SERVER, '-m', 'counter', '--tls-cert', 'nowhere.pem'],
    'kontiki server: --tls-cert and --tls-key must be given together',
  ],
  [
    [...SERVER, '-m', 'counter', '-D', 'novalue'],
    "kontiki server: option '-D, --define <key=value>' argument 'novalue' is invalid. " +
      'It must have the form key=value. See `kontiki server --help`',
  ],
  [
    [...SERVER, '-m', 'counter', '-D', 'raft.server.rpc.timeout.min=soon'],
    'kontiki server: Failed to parse raft.server.rpc.timeout.min = soon: ' +
      '"soon" is not a duration (a duration, by default in ms, >= 1ms)',
  ],
  [
    ['counter', 'increment', ...PEERS, '--count', '0'],
    "kontiki counter increment: option '-n, --count <number>' argument '0' is invalid. " +
      'It must be a whole number of at least 1. See `kontiki counter increment --help`',
  ],
  [
    ['counter', 'get', ...PEERS, '--timeout', '2147484'],
    "kontiki counter get: option '--timeout <seconds>' argument '2147484' is invalid. " +
      'It must be at most 2147483. See `kontiki counter get --help`',
  ],
  [
    ['filestore', 'read', 'x', ...PEERS],
    "kontiki filestore read: required option '--size <bytes>' not specified; " +
      'see `kontiki filestore read --help`',
  ],
  [
    ['arithmetic', 'assign', ...PEERS, '--name', '2a', '--value', '1'],
    "kontiki arithmetic assign: option '--name <name>' argument '2a' is invalid. " +
      'The variable name "2a" does not match the pattern "[a-zA-Z]\\w*"; ' +
      'see `kontiki arithmetic assign --help`',
  ],
  [
    ['arithmetic', 'assign', ...PEERS, '--name', 'a', '--value', 'a^2'],
    "kontiki arithmetic assign: option '--value <expression>' argument 'a^2' is invalid. " +
      "Invalid expression a^2 Try something like: 'a+b' or '2'; " +
      'see `kontiki arithmetic assign --help`',
  ],
];

for (const [args, line] of BAD) {
  test(`one line, status 2: ${line}`, async () => {
    assert.deepEqual(await kontiki(...args), { code: 2, out: '', err: `${line}\n` });
  });
}

test('a missing file exits with status 1, as it may exist at the next start', async () => {
  for (const option of ['--tls-ca', '--conf']) {
    const { code, err } = await kontiki(...SERVER, '-m', 'counter', option, 'nowhere');
    const nextStep = option === '--tls-ca' ? '; name a file that this user can read' : '';
    assert.equal(err, `kontiki server: cannot read ${option} nowhere: no such file${nextStep}\n`);
    assert.equal(code, 1);
  }
});

test('rejects a module whose default export is not a state machine', async (t) => {
  const path = join(await temporaryFolder(t), 'machine.mjs');
  await writeFile(path, 'export default () => ({ query: 1 });');
  const { code, err } = await kontiki(...SERVER, '-m', path, '--log-level', 'error');
  assert.equal(code, 2);
  assert.match(
    err,
    /^kontiki server: the default export of --stateMachine .* is not a state machine, nor/,
  );
});

test('names the methods that a state machine lacks', async (t) => {
  const path = join(await temporaryFolder(t), 'machine.mjs');
  await writeFile(path, 'export default { initialize() {}, applyTransaction() {} };');
  const { err } = await kontiki(...SERVER, '-m', path, '--log-level', 'error');
  assert.match(err, /: implement query and takeSnapshot\n$/);
});

test('reports where a user module fails', async (t) => {
  const path = join(await temporaryFolder(t), 'machine.mjs');
  for (const [code, place] of [
    ['\nundefinedThing();', ` (${path}:2:1)`],
    ["\n\nimport { nothing } from 'node:fs';", ` (${path}:3)`],
    ['export default class {', `; \`node --check ${path}\` shows where`],
  ] as const) {
    const once = `${path.slice(0, -4)}-${code.length}.mjs`;
    await writeFile(once, code);
    const { err } = await kontiki('server', ...SERVER.slice(1), '-m', once);
    assert.match(err, /^kontiki server: cannot load --stateMachine /);
    assert.ok(err.trimEnd().endsWith(place.replace(path, once)), err);
  }
});

test('prints the versions, and the help on request', async () => {
  assert.match((await kontiki('version')).out, /^kontiki \d+\.\d+\.\d+, Node\.js v\d+/);
  const help = await kontiki('--help');
  assert.equal(help.code, 0);
  assert.match(help.out, /server .*\n[\s\S]*demo .*\n[\s\S]*counter[\s\S]*filestore/);
  assert.equal((await kontiki('help', 'server')).code, 0);
});
