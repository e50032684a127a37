/** The terminal in which a test types the commands of a page. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { REPOSITORY } from '../../../scripts/lib/files.mjs';

const DONE = /the commands are done with (\d+)\n/;
/** How long commands may take, and servers to print something. Lower it while you write a page. */
export const WAIT_MS = Number(process.env.PAGE_WAIT_SECONDS ?? 300) * 1000;
/** The variables of the test runner, and those that name servers and keys of the developer. */
const FOREIGN =
  /^(NODE_TEST_|FORCE_COLOR|AWS_|MC_|MINIO_|KONTIKI_(NODE|PEERS|ACCESS|SECRET|MASTER|TLS))/;
const BACKGROUND = /(?<![&>|])&(?![&>])/;

/** Adds a flag for each port that a node would take by default, if the test has moved those. */
const DEFAULT_PORTS = `
words=" $* "
has() { case "$words" in *" $1 "* | *" $1="*) ;; *) return 1 ;; esac; }
if [ -n "$PAGE_NODE_PORT" ] && [ "$1" = start ]; then
  has --port || has --address || has --peers || set -- "$@" --port "$PAGE_NODE_PORT"
  has --s3-port || set -- "$@" --s3-port "$PAGE_S3_PORT"
  if has --ozone; then
    has --ozone-port || set -- "$@" --ozone-port "$PAGE_OZONE_PORT"
    has --ozone-grpc-port || set -- "$@" --ozone-grpc-port "$PAGE_OZONE_GRPC_PORT"
  fi
elif [ -n "$PAGE_NODE_PORT" ] && [ "$1" = server ]; then
  [ -n "$MINIO_ADDRESS" ] || has --address || set -- "$@" --address "$PAGE_SERVER_ADDRESS"
  has --port || set -- "$@" --port "$PAGE_NODE_PORT"
fi`;

const COMMANDS = [
  ['kontiki', 'packages/kontiki/bin/kontiki.cjs', ''],
  ['kontiki-objectstore', 'packages/objectstore/bin/kontiki-objectstore.cjs', DEFAULT_PORTS],
];

/** Returns the folder with the project's commands, which the shells of one page share. */
function commandsIn(folder) {
  const bin = join(folder, '.bin');
  if (existsSync(bin)) return bin;
  mkdirSync(bin);
  for (const [name, script, before] of COMMANDS) {
    const start = `exec '${process.execPath}' '${join(REPOSITORY, script)}' "$@"`;
    writeFileSync(join(bin, name), `#!/bin/sh${before}\n${start}\n`, { mode: 0o755 });
  }
  return bin;
}

const linesOf = (text) => text.split('\n').map((line) => line.trim().replace(/\s+/g, ' '));

/**
 * The lines of `expected` that are not in the output. `…` stands for anything, and the width of
 * columns does not count.
 */
export function missingFrom(output, expected) {
  const printed = linesOf(output);
  return linesOf(expected).filter((line) => {
    const parts = line.split('…').map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
    const pattern = new RegExp(`^${parts.join('.*')}$`);
    return line !== '' && !printed.some((one) => pattern.test(one));
  });
}

/**
 * A shell in `folder` that has the project's commands and exits on the first failure. Its processes
 * end with the test.
 */
export class PageShell {
  #child;
  #output = '';
  #isClosed = false;
  /** Whether something that was started here may still print. */
  #hasServers = false;

  constructor(t, folder, variables = {}) {
    const inherited = Object.entries(process.env).filter(([name]) => !FOREIGN.test(name));
    const env = { ...Object.fromEntries(inherited), ...variables };
    env.PATH = `${commandsIn(folder)}${delimiter}${env.PATH}`;
    this.#child = spawn('bash', ['-eu'], { cwd: folder, env, detached: true });
    t.after(() => this.#signal('SIGKILL'));
    this.#child.stdout.setEncoding('utf8').on('data', (data) => {
      this.#output += data;
      this.#child.emit('changed');
    });
    this.#child.on('exit', () => this.#child.emit('changed'));
    // A shell that has exited takes no input, and `run` reports that with its output.
    this.#child.stdin.on('error', () => this.#child.emit('changed'));
    this.#child.on('close', () => {
      this.#isClosed = true;
      this.#child.emit('changed');
    });
    this.#child.stdin.write('exec 2>&1\n');
  }

  get output() {
    return this.#output;
  }

  /** Whether the shell has exited because a command has failed. */
  get hasFailed() {
    return (this.#child.exitCode ?? 0) !== 0;
  }

  #signal(name) {
    if (this.#isClosed) return;
    try {
      process.kill(-this.#child.pid, name);
    } catch (error) {
      if (error.code !== 'ESRCH') throw error;
    }
  }

  /** Waits for `isMet`. It cannot be met once `isOver`. */
  async #until(isMet, isOver, problem) {
    const signal = AbortSignal.timeout(WAIT_MS);
    while (!isMet()) {
      if (isOver()) throw new Error(`${problem()}\nThe output was:\n${this.#output}`);
      await once(this.#child, 'changed', { signal }).catch((cause) => {
        throw new Error(`${problem()}\nThe output so far is:\n${this.#output}`, { cause });
      });
    }
  }

  async #type(commands, before, after) {
    this.#output = '';
    this.#hasServers ||= BACKGROUND.test(commands);
    // Without a terminal, a command would read the rest of the page as its input.
    const group = `${before}{ :\n${commands}\n} </dev/null`;
    this.#child.stdin.write(`${group}\necho "the commands are done with $?"${after}\n`);
    // Servers in the background keep the pipe open, so their shell never closes.
    const isOver = () => this.#isClosed || (this.#hasServers && this.hasFailed);
    const problem = () => `a command has failed or hangs:\n${commands}`;
    await this.#until(() => DONE.test(this.#output), isOver, problem);
    const status = Number(DONE.exec(this.#output)[1]);
    this.#output = this.#output.replace(DONE, '');
    return status;
  }

  /** Runs commands to their end, and returns what they printed. Rejects when one fails. */
  async run(commands) {
    await this.#type(commands, '', '');
    return this.#output;
  }

  /** Runs commands that may fail, and returns the exit status of the last. */
  attempt(commands) {
    return this.#type(commands, 'set +e; ', '; set -e');
  }

  /** Starts the only commands of this shell, and does not wait for them. */
  begin(commands) {
    this.#hasServers = true;
    this.#child.stdin.end(`{ :\n${commands}\n} </dev/null\n`);
  }

  /** Sends a signal to the shell and all that it has started, and waits until they have ended. */
  async end(signal) {
    this.#signal(signal);
    const problem = () => `the commands have not ended after ${signal}`;
    await this.#until(
      () => this.#isClosed,
      () => false,
      problem,
    );
  }

  /** Waits until the last commands, or servers that were started here, have printed these lines. */
  prints(expected) {
    const missing = () => missingFrom(this.#output, expected);
    return this.#until(
      () => missing().length === 0,
      () => this.#isClosed || !this.#hasServers,
      () => `not printed:\n${missing().join('\n')}`,
    );
  }
}
