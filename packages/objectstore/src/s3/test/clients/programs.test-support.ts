/** Runs outside programs with no settings but those that a test gives them. */
import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { delimiter, dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

export type Variables = Readonly<Record<string, string>>;

export interface Shell {
  /** Runs lines of bash, and returns their output. Rejects with it at the first that fails. */
  sh(script: string, env?: Variables): Promise<string>;
  /** Starts one command, which runs until `stop`. */
  start(command: string, env?: Variables): Background;
}

export interface Background {
  /** Standard output and standard error so far. */
  output(): string;
  /** Repeats `check` until it is true. Fails if the command ends first. */
  until(check: () => boolean | Promise<boolean>): Promise<void>;
  stop(): Promise<void>;
}

/** The variables with which the test runners give a node its machine and its threads. */
const OF_RUNNER = /^(NODE_OPTIONS$|KONTIKI_TEST_)/;
const running = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of running) child.kill();
});

/** `folder` is the working directory and the home directory. */
export function shellIn(folder: string, variables: Variables = {}, waitMs = 120_000): Shell {
  const { CLIENT_BIN = '', CLIENT_HELPERS = '', PATH = '' } = process.env;
  // Without this file, mc writes one whose aliases name public servers.
  mkdirSync(join(folder, '.mc'), { recursive: true });
  writeFileSync(join(folder, '.mc', 'config.json'), '{"version":"10","aliases":{}}');
  const basics = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => OF_RUNNER.test(name))),
    PATH: [CLIENT_BIN, CLIENT_HELPERS, dirname(process.execPath), PATH].join(delimiter),
    HOME: folder,
    LC_ALL: 'C.UTF-8',
    AWS_EC2_METADATA_DISABLED: 'true',
    ...variables,
  };
  const optionsOf = (env?: Variables) => ({ cwd: folder, env: { ...basics, ...env } });
  return {
    sh: (script, env) =>
      new Promise((resolve, reject) => {
        const options = { ...optionsOf(env), timeout: waitMs };
        const args = ['--norc', '-euo', 'pipefail', '-c', script];
        execFile('bash', args, options, (error, out, err) => {
          if (error === null) resolve(out);
          else reject(new Error(`${out}${err}The status is ${error.code ?? error.signal}.`));
        }).stdin?.end();
      }),
    start: (command, env) =>
      inBackground(spawn('bash', ['--norc', '-c', `exec ${command}`], optionsOf(env)), waitMs),
  };
}

function inBackground(child: ChildProcess, waitMs: number): Background {
  let output = '';
  running.add(child);
  const closed = once(child, 'close').then(() => running.delete(child));
  for (const stream of [child.stdout, child.stderr]) {
    stream?.setEncoding('utf8').on('data', (text) => {
      output += text;
    });
  }
  return {
    output: () => output,
    async until(check) {
      const deadline = Date.now() + waitMs;
      while (!(await check())) {
        assert.ok(running.has(child), `${child.spawnargs.at(-1)} has ended:\n${output}`);
        assert.ok(Date.now() < deadline, `timed out; ${child.spawnargs.at(-1)} says:\n${output}`);
        await sleep(100);
      }
    },
    async stop() {
      child.kill();
      await closed;
    },
  };
}

/** False while nothing listens there. */
export const isServing = (url: string): Promise<boolean> =>
  statusOf(url).then(
    (status) => status === 200,
    () => false,
  );

/** On a connection of its own, because a server may close a kept one as the next request leaves. */
export async function statusOf(url: string): Promise<number | undefined> {
  const [response] = await once(get(url, { agent: false }), 'response');
  await buffer(response);
  return response.statusCode;
}
