/** Steers `Driver.java`, so that many commands share the start-up of one JVM. */
import { type ChildProcessWithoutNullStreams, execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { mkdtemp, rename, rm } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { cachePrefixOf } from './artifacts.js';
import { classPathOf, launch, prepare } from './launcher.js';

const SOURCE = fileURLToPath(new URL('Driver.java', import.meta.url));
const COMMAND_TIMEOUT_MS = 400_000;
const KEPT_LOG_CHARACTERS = 6000;

async function compile(): Promise<string> {
  await prepare(['sh']);
  const hash = createHash('sha256').update(readFileSync(SOURCE)).digest('hex').slice(0, 12);
  const jar = `${cachePrefixOf('client')}-driver-${hash}.jar`;
  if (existsSync(jar)) return jar;
  const folder = await mkdtemp(`${jar}-`);
  const run = (command: string, ...args: string[]) =>
    promisify(execFile)(command, ['-J-XX:TieredStopAtLevel=1', ...args], { cwd: folder });
  try {
    await run('javac', '-proc:none', '-cp', classPathOf('sh').join(delimiter), '-d', '.', SOURCE);
    await run('jar', '--create', '--file', 'driver.jar', 'Driver.class');
    await rename(join(folder, 'driver.jar'), jar);
    return jar;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

export interface Result {
  readonly status: number;
  readonly output: string;
}

export class Driver {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown>;
  readonly #replies: AsyncIterator<string>;
  #log = '';

  private constructor(child: ChildProcessWithoutNullStreams) {
    this.#child = child;
    this.#closed = once(child, 'close');
    this.#replies = createInterface(child.stdout)[Symbol.asyncIterator]();
    const note = (text: unknown): void => {
      this.#log = `${this.#log}${text}`.slice(-KEPT_LOG_CHARACTERS);
      if (process.env['KONTIKI_TEST_LOG']) process.stderr.write(String(text));
    };
    child.stderr.setEncoding('utf8').on('data', note);
    child.stdin.on('error', note);
  }

  static async start(configuration: string): Promise<Driver> {
    const main = { jar: await compile(), name: 'Driver' };
    return new Driver(launch('sh', { configuration, main, isQuickStart: true, isArchived: true }));
  }

  /** Resolves to what the command printed. It must succeed. */
  ok(...words: string[]): Promise<string> {
    return this.#run(words, true);
  }

  /** Resolves to what the command printed. It must fail. */
  fails(...words: string[]): Promise<string> {
    return this.#run(words, false);
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#closed;
  }

  async close(): Promise<void> {
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), COMMAND_TIMEOUT_MS);
    this.#child.stdin.end();
    await this.#closed.finally(() => clearTimeout(timer));
  }

  /** Resolves to the result of the command, whether it has succeeded or not. */
  async attempt(words: readonly string[]): Promise<Result> {
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), COMMAND_TIMEOUT_MS);
    this.#log = '';
    this.#child.stdin.write(`${words.join('\t')}\n`);
    const reply = await this.#replies.next().finally(() => clearTimeout(timer));
    const [status, encoded = ''] = reply.done ? [] : reply.value.split(' ');
    const output = Buffer.from(encoded, 'base64').toString();
    if (status === undefined) throw new Error(`${words.join(' ')} did not end\n${this.#log}`);
    return { status: Number(status), output };
  }

  async #run(words: string[], mustSucceed: boolean): Promise<string> {
    const { status, output } = await this.attempt(words);
    if ((status === 0) === mustSucceed) return output;
    throw new Error(`${words.join(' ')} ended with ${status}\n${output}\n${this.#log}`);
  }
}
