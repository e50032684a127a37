import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import type { GroupRates } from '../inspect/rates.js';
import type { GroupStatus } from '../inspect/status.js';
import { MiniCluster } from '../testing/mini-cluster.js';
import { bytes, RecordingStateMachine } from '../testing/recording-state-machine.js';
import { freePorts, kontiki, kontikiProcess } from './cli.test-support.js';
import type { BenchResult } from './commands/bench.js';
import type { Diagnosis } from './commands/doctor.js';
import { EXAMPLES } from './examples-help.js';
import { parseBySchema } from './schemas.test-support.js';

interface Outputs {
  readonly status: GroupStatus;
  readonly doctor: Diagnosis;
  readonly top: GroupRates;
  readonly bench: BenchResult;
}

/** The first leader is elected quickly, and stays even on a busy machine. */
const LASTING = {
  'raft.server.rpc.first-election.timeout.min': 150,
  'raft.server.rpc.first-election.timeout.max': 300,
  'raft.server.rpc.timeout.min': 30_000,
  'raft.server.rpc.timeout.max': 60_000,
  'raft.server.leaderelection.leader.step-down.wait-time': 60_000,
};

test('status --watch continues while no member replies', async () => {
  const [port] = await freePorts(1);
  const peers = ['--peers', `n0:127.0.0.1:${port}`, '--timeout', '1'];
  const { code, out } = await kontikiProcess('status', '--watch', '--rounds', '2', ...peers);
  assert.deepEqual([code, out.match(/unknown group/g)?.length], [0, 2], out);
});

test('the output of status, doctor, top and bench matches the published schemas', async () => {
  const stateMachine = () => new RecordingStateMachine();
  await using cluster = await MiniCluster.start({ stateMachine, rpc: 'grpc', options: LASTING });
  const leader = cluster.idOf(await cluster.waitForLeader());
  await cluster.write(bytes('x'));
  await cluster.waitForAgreement();
  const peers = cluster.peers.map(({ id, address }) => `${id}:${address}`);
  const ask = async <K extends keyof Outputs>(command: K, ...args: string[]) => {
    const result = await kontiki(command, '--json', '--peers', peers.join(','), ...args);
    return parseBySchema<Outputs[K]>(command, result.out);
  };
  const status = await ask('status');
  assert.equal(status.leader, leader);
  assert.ok(status.members.every(({ appliedIndex }) => (appliedIndex ?? 0) >= 1));
  const group = ['--raftGroup', cluster.group.groupId.uuid];
  const bench = await ask(
    'bench',
    ...group,
    '--seconds',
    '1',
    '--in-flight',
    '4',
    '--message',
    'x',
  );
  assert.ok(bench.requests > 0);
  assert.equal(bench.failures, 0);
  const top = await ask('top', '--interval', '1', '--rounds', '1');
  assert.equal(top.members.length, 3);
  await cluster.stopServer(cluster.idOf(cluster.followers()[0] ?? assert.fail()));
  const { findings } = await ask('doctor');
  assert.ok(findings.some(({ cause }) => cause === 'unreachable'));
  const table = (await kontiki('status', '--peers', peers.join(','))).out;
  assert.match(table, /^group \S+, leader n\d\nPEER +ROLE +TERM +COMMIT +APPLIED +LAG/);
  assert.match(table, /no reply/);
});

test('members are discovered from one address, or from the environment', async (t) => {
  const stateMachine = () => new RecordingStateMachine();
  await using cluster = await MiniCluster.start({ stateMachine, rpc: 'grpc', options: LASTING });
  await cluster.waitForLeader();
  await cluster.waitForAgreement();
  const idsOf = (status: GroupStatus) => status.members.map(({ id }) => id).sort();
  const [, last] = cluster.peers.map(({ address }) => address);
  const byAddress = await kontiki('status', '--json', '--peers', last ?? assert.fail());
  assert.deepEqual(idsOf(parseBySchema('status', byAddress.out)), ['n0', 'n1', 'n2']);

  t.after(() => delete process.env['KONTIKI_PEERS']);
  process.env['KONTIKI_PEERS'] = cluster.peers.map(({ id, address }) => `${id}:${address}`).join();
  const ofEnvironment = await kontiki('status', '--json');
  assert.deepEqual(idsOf(parseBySchema('status', ofEnvironment.out)), ['n0', 'n1', 'n2']);
  const byShell = await kontiki('sh', 'group', 'info');
  assert.match(byShell.out, new RegExp(`^group id: ${cluster.group.groupId.uuid}\n`));
});

test('status reports a refused connection in one line, and an unknown group', async () => {
  const [port] = await freePorts(1);
  const peers = ['--peers', `127.0.0.1:${port}`];
  const { out, code } = await kontiki('status', ...peers);
  assert.equal(code, 1);
  assert.match(out, /^unknown group, no leader\n/);
  assert.ok(
    out.includes(`  127.0.0.1:${port}: connect failed: connection refused (ECONNREFUSED)\n`),
  );
  const { group } = parseBySchema<GroupStatus>(
    'status',
    (await kontiki('status', '--json', ...peers)).out,
  );
  assert.equal(group, null);
});

/** Scripts that make each shell complete the last of the given words. */
const COMPLETIONS = {
  bash: (script: string, words: readonly string[]) =>
    `${script}\nCOMP_WORDS=(${words.join(' ')}); COMP_CWORD=${words.length - 1}\n` +
    `_kontiki; printf '%s\\n' "\${COMPREPLY[@]}"`,
  // Filter with grep: zsh's line editor, which normally does that, needs a terminal.
  zsh: (script: string, words: readonly string[]) =>
    `compdef() { }; _files() { }; compadd() { shift; print -l -- "$@" }\n${script}\n` +
    `words=(${words.join(' ')}); CURRENT=${words.length}; _kontiki | grep -- '^${words.at(-1)}'`,
  fish: (script: string, words: readonly string[]) =>
    `${script}\ncomplete -C '${words.join(' ')}' | string replace -r '\\t.*' ''`,
} as const;

for (const [shell, program] of Object.entries(COMPLETIONS)) {
  test(`${shell} completes commands, sub-commands and options`, async (t) => {
    const script = (await kontiki('completion', shell)).out;
    assert.match(script, /doctor/);
    if (spawnSync(shell, ['--version']).error !== undefined) {
      t.skip(`${shell} is missing`);
      return;
    }
    const complete = (...words: string[]) => {
      const { stdout, stderr } = spawnSync(shell, ['-c', program(script, words)], {
        encoding: 'utf8',
        // Files are offered, too.
        cwd: '/',
      });
      assert.equal(stderr, '');
      return stdout.trim().split('\n');
    };
    assert.deepEqual(complete('kontiki', 'doc'), ['doctor']);
    assert.deepEqual(complete('kontiki', 'counter', 'inc'), ['increment']);
    assert.deepEqual(complete('kontiki', 'status', '--peers', 'x', '--wa'), ['--watch']);
    assert.deepEqual(complete('kontiki', 'kv', 'get', 'key', '--js'), ['--json']);
  });
}

test('every help example has all required options and no unknown ones', async () => {
  for (const [words, lines] of Object.entries(EXAMPLES)) {
    // The arguments of `sh` follow Ratis' rules.
    if (words === 'sh') continue;
    const { out } = await kontiki(...words.split(' '), '--help');
    assert.match(out, /\nExamples:\n/, words);
    const required = [...out.matchAll(/^ {2}(?:(-\w), )?(--[\w-]+)((?:.*\n {4})*.*)/gm)].filter(
      ([, , , text = '']) => /\(required\)$/.test(text),
    );
    for (const line of lines) {
      // Arguments after `--` belong to another program.
      const [own = ''] = line.split(' -- ');
      for (const [, short, long] of required) {
        assert.ok(
          own.split(' ').some((word) => word === short || word === long),
          `${long}: ${line}`,
        );
      }
      for (const [flag] of own.matchAll(/(?<= )--?[a-zA-Z][\w-]*/g)) {
        assert.ok(out.includes(`${flag} `) || out.includes(`${flag},`), `${flag} of ${line}`);
      }
    }
  }
});

/** The commands without sub-commands, with their help. */
async function leaves(words: readonly string[] = []): Promise<(readonly [string, string])[]> {
  const { out } = await kontiki(...words, '--help');
  // The overview has its commands in several groups.
  const list = words.length === 0 ? out : (/^Commands:\n((?: {2}.*\n?)+)/m.exec(out)?.[1] ?? '');
  const names = [...list.matchAll(/^ {2}([a-z][\w-]*)/gm)].map(([, name = '']) => name);
  if (names.length === 0) return [[words.join(' '), out]];
  // The arguments of `sh` follow Ratis' rules.
  const own = names.filter((name) => name !== 'help' && name !== 'sh');
  return (await Promise.all(own.map((name) => leaves([...words, name])))).flat();
}

test('the help of every command has an example', async () => {
  const all = await leaves();
  assert.ok(all.length > 20);
  const without = all.filter(([, help]) => !help.includes('\nExamples:\n'));
  assert.deepEqual(
    without.map(([words]) => words),
    [],
  );
});
