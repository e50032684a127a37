/**
 * Runs every command of the Ratis shell, with Ratis' shell and ours, on both kinds of server, and
 * compares with the output of Ratis alone. Also checks our tools on both kinds. `--write` records
 * both.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { IS_WRITING, outcomeText, readGolden, writeGolden } from './golden.js';
import { runJavaTool, runKontikiHere, SHELL } from './java-tool.js';
import type { MemberKind } from './members.js';
import { MixedCluster } from './mixed-cluster.js';
import { LAST_STEP, STEPS, type Step, TOOLS, WORDS } from './shell-steps.js';

const SHELL_FILE = 'shell.txt';
const TOOL_FILES = { java: 'tools-java.txt', kontiki: 'tools-kontiki.txt' } as const;

/** Ratis prints the error of each server that it tries; ours prints those to standard error. */
const SERVER_ERRORS = /^org\.apache\.ratis\.thirdparty\.io\.grpc\.StatusRuntimeException: .*\n/gm;

/** The differences in our tools' output for Ratis servers, with their reasons. */
const OTHER_OF_JAVA_SERVERS: ReadonlyMap<string, string> = new Map(
  ['status', 'status --json', 'top', 'top --json'].map((title) => [
    title,
    'Java servers tell neither the size of their log, nor their age, nor how long anything takes',
  ]),
);

/** Long enough for a busy machine to reach the state that the golden file recorded. */
const SETTLE_TIMEOUT_MS = 120_000;

class Names {
  readonly #cluster: MixedCluster;

  constructor(cluster: MixedCluster) {
    this.#cluster = cluster;
  }

  #address(id: string): string {
    const { address } = this.#cluster.peers.get(id) ?? { address: '' };
    // The shell compares addresses in the form that it resolved them to.
    return address.replace('127.0.0.1', 'localhost');
  }

  expand(arg: string): string {
    const { directory, group } = this.#cluster;
    const members = ['m0', 'm1', 'm2'];
    if (arg === '@group') return group.groupId.uuid;
    if (arg === '@conf') return join(directory, 'm0', group.groupId.uuid, 'current');
    if (arg === '@all') return members.map((id) => this.#address(id)).join(',');
    if (arg === '@members') return members.map((id) => `${id}:${this.#address(id)}`).join(',');
    return arg.replace(/^@(\w+)/, (_, id: string) => this.#address(id));
  }

  /** Removes the parts that differ from run to run. */
  normalize(text: string): string {
    let result = text;
    for (const [id, { address }] of this.#cluster.peers) {
      const port = address.slice(address.lastIndexOf(':') + 1);
      result = result.replaceAll(
        new RegExp(`(127\\.0\\.0\\.1|localhost)([:_])${port}`, 'g'),
        `@${id}$2`,
      );
    }
    const { uuid } = this.#cluster.group.groupId;
    return result
      .replaceAll(uuid, 'GROUP')
      .replaceAll(uuid.slice(-12).toUpperCase(), 'GROUP')
      .replace(/client-[0-9A-F]{12}/g, 'client-C')
      .replace(/((?:commitIndex|index|term): |index is |original file is: )\d+/g, '$1N');
  }
}

/** Java prints where in its code an error arose; messages of its parsers are its own, too. */
function withoutTraces(output: string): string {
  return output.replace(/^(\tat |\t\.\.\. |Caused by: ).*\n/gm, '');
}

/** Tables without their numbers and column padding. */
function withoutNumbers(output: string): string {
  return output
    .replace(/(?<!\/)\b\d[\d.]*( ?(?:[kMGT]?B|ms|s|m|h|d)\b)?/g, 'N')
    .replace(/(?<=\S) {2,}/g, '  ');
}

async function startCluster(kind: MemberKind, tls: boolean): Promise<MixedCluster> {
  const cluster = await MixedCluster.start({
    kinds: [kind, kind, kind],
    newcomers: [kind],
    addressHost: 'localhost',
    tls,
  });
  await cluster.waitForLeader();
  await cluster.startNewcomer('n0');
  const client = await cluster.client('kontiki');
  await client.sendMany('w', 20);
  return cluster;
}

type Run = (args: readonly string[]) => Promise<{
  readonly exitCode: number | null;
  readonly output: string;
}>;

const runJava: Run = (args) => runJavaTool(SHELL, args);
const runOurs: Run = (args) => runKontikiHere(['sh', ...args]);

async function runSteps(
  cluster: MixedCluster,
  steps: readonly Step[],
  run: Run,
): Promise<Map<string, string>> {
  const names = new Names(cluster);
  const outcomes = new Map<string, string>();
  for (const { title, args, leader } of steps) {
    const { exitCode, output } = await run(args.map((arg) => names.expand(arg)));
    const text = names.normalize(withoutTraces(output));
    outcomes.set(title, outcomeText({ exitCode, output: text }));
    if (leader === undefined) continue;
    await cluster.waitFor(`the leader ${leader}`, (infos) => infos.get(leader)?.ready || undefined);
  }
  return outcomes;
}

/**
 * The output of the tools for a group under write load. A busy machine can cause spurious findings,
 * so the tools are then run again.
 */
async function runTools(
  cluster: MixedCluster,
  expected: ReadonlyMap<string, string>,
): Promise<Map<string, string>> {
  const names = new Names(cluster);
  const outcomes = new Map<string, string>();
  const client = await cluster.client('kontiki');
  let isOver = false;
  const writing = (async () => {
    while (!isOver) await client.call('send', { text: 'INCREMENT' });
  })();
  const tls = cluster.clientTlsOptions;
  for (const { title, args } of TOOLS) {
    const words = [...args.map((arg) => names.expand(arg)), ...tls];
    const until = performance.now() + SETTLE_TIMEOUT_MS;
    let text: string;
    do {
      const { exitCode, output } = await runKontikiHere(words);
      text = outcomeText({ exitCode, output: withoutNumbers(names.normalize(output)) });
    } while (!IS_WRITING && text !== expected.get(title) && performance.now() < until);
    outcomes.set(title, text);
  }
  isOver = true;
  await writing;
  return outcomes;
}

/** What Java's shell prints of Java's servers. */
async function javaOutcomes(): Promise<ReadonlyMap<string, string>> {
  if (!IS_WRITING) return readGolden(SHELL_FILE);
  await using cluster = await startCluster('java', false);
  const outcomes = await runSteps(cluster, [...STEPS, LAST_STEP, ...WORDS], runJava);
  writeGolden(SHELL_FILE, outcomes);
  return outcomes;
}

async function javaShell(): Promise<ReadonlyMap<string, string>> {
  await using cluster = await startCluster('kontiki', false);
  return await runSteps(cluster, [...STEPS, LAST_STEP], runJava);
}

async function ourCommands(kind: keyof typeof TOOL_FILES): Promise<ReadonlyMap<string, string>> {
  await using cluster = await startCluster(kind, true);
  const run: Run = (args) => runOurs([...args, ...cluster.clientTlsOptions]);
  const before = await runSteps(cluster, STEPS, run);
  const file = TOOL_FILES[kind];
  const tools = await runTools(cluster, IS_WRITING ? new Map() : readGolden(file));
  if (IS_WRITING) writeGolden(file, tools);
  const after = await runSteps(cluster, [LAST_STEP, ...WORDS], run);
  return new Map([...before, ...tools, ...after]);
}

type Outcomes = () => Promise<ReadonlyMap<string, string>>;

/** Runs once, on first use. */
function lazily(run: Outcomes): Outcomes {
  let outcomes: ReturnType<Outcomes> | undefined;
  return () => {
    outcomes ??= run();
    return outcomes;
  };
}

const JAVA = lazily(javaOutcomes);

async function compare(title: string, outcomes: Outcomes, isOurs: boolean): Promise<void> {
  const expected = (await JAVA()).get(title);
  const actual = (await outcomes()).get(title);
  assert.ok(expected !== undefined, `${SHELL_FILE} has nothing of ${title}: --write records it`);
  assert.equal(actual, isOurs ? expected.replace(SERVER_ERRORS, '') : expected);
}

describe("Java's shell with Kontiki servers", () => {
  const outcomes = lazily(javaShell);
  for (const { title } of [...STEPS, LAST_STEP]) {
    it(title, () => compare(title, outcomes, false));
  }
});

for (const [suite, kind] of [
  ["Kontiki's shell with Java servers", 'java'],
  ["Kontiki's shell with Kontiki servers", 'kontiki'],
] as const) {
  describe(suite, () => {
    const outcomes = lazily(() => ourCommands(kind));
    for (const { title } of [...STEPS, LAST_STEP, ...WORDS]) {
      it(title, () => compare(title, outcomes, true));
    }
    for (const { title } of TOOLS) {
      it(title, async () => {
        const actual = (await outcomes()).get(title);
        const [own, ofKontiki] = [TOOL_FILES[kind], TOOL_FILES.kontiki].map(readGolden);
        assert.equal(actual, own?.get(title));
        const isOther = kind !== 'kontiki' && OTHER_OF_JAVA_SERVERS.has(title);
        assert.equal(actual !== ofKontiki?.get(title), isOther, OTHER_OF_JAVA_SERVERS.get(title));
      });
    }
  });
}
