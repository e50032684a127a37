import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { javaArguments, type RatisVersion } from './peer-process.js';

export interface ToolResult {
  readonly output: string;
  readonly errors: string;
  readonly exitCode: number | null;
}

/** Main classes that come with Ratis. */
export const SHELL = 'org.apache.ratis.shell.cli.sh.RatisShell';
export const LOG_DUMP = 'org.apache.ratis.tools.DefaultLogDump';

const TIMEOUT_MS = 240_000;

/** The script of the `kontiki` command. */
export const KONTIKI = fileURLToPath(
  new URL('../../packages/kontiki/bin/kontiki.cjs', import.meta.url),
);

export interface ToolOptions {
  /** 3.3.0 when absent. */
  readonly version?: RatisVersion;
  readonly environment?: Readonly<Record<string, string>>;
}

/** Runs a Ratis program to completion. */
export function runJavaTool(
  mainClass: string,
  args: readonly string[],
  { version = '3.3.0', environment = {} }: ToolOptions = {},
): Promise<ToolResult> {
  const own = javaArguments(version, mainClass, { logLevel: 'off' });
  return run('java', [...own, ...args], environment);
}

/** Runs the `kontiki` command to completion. */
export function runKontiki(args: readonly string[]): Promise<ToolResult> {
  return run(process.execPath, [KONTIKI, ...args]);
}

interface CommandLine {
  runCli(
    args: readonly string[],
    io: Readonly<Record<'out' | 'err', { write(text: string): unknown }>>,
  ): Promise<number>;
}

/** Runs the `kontiki` command in this process: many times in a row that is much quicker. */
export async function runKontikiHere(args: readonly string[]): Promise<ToolResult> {
  const main = new URL('../../packages/kontiki/dist/cli/main.js', import.meta.url).href;
  const { runCli } = (await import(main)) as CommandLine;
  let output = '';
  let errors = '';
  const exitCode = await runCli(args, {
    out: { write: (text) => (output += text) },
    err: { write: (text) => (errors += text) },
  });
  return { output, errors, exitCode };
}

function run(
  command: string,
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Promise<ToolResult> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, {
      stdio: ['ignore', 'pipe', 'pipe'],
      timeout: TIMEOUT_MS,
      env: { ...process.env, ...environment },
    });
    let output = '';
    let errors = '';
    child.stdout.on('data', (chunk: Buffer) => {
      output += chunk.toString();
    });
    child.stderr.on('data', (chunk: Buffer) => {
      errors += chunk.toString();
    });
    child.once('error', reject);
    child.once('close', (exitCode) => resolve({ output, errors, exitCode }));
  });
}
