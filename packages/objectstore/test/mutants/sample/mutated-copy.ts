/** A copy of the built package with all mutants in it, and the runs of its test files. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { transformSync } from 'esbuild';
import { readSource, SOURCES } from '../mutant.js';
import { withMutants } from './operators.js';
import type { Report } from './probe.js';

const HOME = fileURLToPath(new URL('..', SOURCES));
const PROBE = JSON.stringify(new URL('probe.js', import.meta.url));
const ENDLESS = 'it does not end';

/** A test file, with what it reaches and costs without a mutant. */
export interface TestFile {
  readonly path: string;
  readonly reached: ReadonlySet<number>;
  readonly cpuMs: number;
  readonly idleMs: number;
}

/** Kills a process and those that it has started, unless all have ended. */
function killGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

export class MutatedCopy {
  /** The title of each mutant, by its number. */
  readonly titles: string[] = [];
  /** The test files that `npm test` runs, as paths below `dist`. */
  readonly tests: string[];
  readonly #folder: string;

  /** Mutates the sources whose paths below `src` start with one of `prefixes`. */
  constructor(prefixes: readonly string[]) {
    // Below the package, so that the copy finds the package's dependencies.
    const cache = join(HOME, 'node_modules/.cache');
    fs.mkdirSync(cache, { recursive: true });
    this.#folder = fs.mkdtempSync(join(cache, 'sample-'));
    for (const name of ['package.json', 'bin', 'dist']) {
      fs.cpSync(join(HOME, name), join(this.#folder, name), { recursive: true });
    }
    // The modules one by one take the place of the bundle, so that each can be replaced.
    fs.cpSync(join(HOME, 'build-modules'), join(this.#folder, 'dist'), { recursive: true });
    const paths = fs.readdirSync(SOURCES, { recursive: true, encoding: 'utf8' }).sort();
    const compiled = (path: string): string => path.replace(/\.ts$/, '.js');
    this.tests = paths.filter((path) => /(?<!\.slow)\.test\.ts$/.test(path)).map(compiled);
    for (const path of paths.filter((one) => /(?<!\.test|\.test-support)\.ts$/.test(one))) {
      if (!prefixes.some((prefix) => path.startsWith(prefix))) continue;
      const text = withMutants(path, readSource(path), (title) => this.titles.push(title) - 1);
      const { code } = transformSync(text, { loader: 'ts', target: 'es2025' });
      const module = `import * as $probe from ${PROBE};\n${code}`;
      fs.writeFileSync(join(this.#folder, 'dist', compiled(path)), module);
    }
  }

  remove(): void {
    fs.rmSync(this.#folder, { recursive: true });
  }

  /** Runs a test file without a mutant. Returns the failure if it does not pass. */
  async measure(path: string): Promise<TestFile | string> {
    const file = join(this.#folder, 'report');
    fs.writeFileSync(file, '');
    const failure = await this.#run(path, 300_000, 300_000, { MUTANT_REPORT: file });
    if (failure !== undefined) return failure;
    const lines = fs.readFileSync(file, 'utf8').trim().split('\n');
    const reports = lines.map((line): Report => JSON.parse(line));
    return {
      path,
      reached: new Set(reports.flatMap(({ reached }) => reached)),
      cpuMs: reports.reduce((sum, { cpuMs }) => sum + cpuMs, 0),
      idleMs: Math.max(...reports.map(({ idleMs }) => idleMs)),
    };
  }

  /** Runs a test file with a mutant, and returns its first failure. */
  async failureOf(file: TestFile, mutant: number): Promise<string | undefined> {
    const { path, cpuMs, idleMs } = file;
    const variables = { MUTANT: String(mutant) };
    const failure = await this.#run(path, 3 * cpuMs + 2000, 3 * idleMs + 10_000, variables);
    if (failure !== ENDLESS) return failure;
    // If the machine has become busier, the file now waits longer without the mutant too.
    const now = await this.measure(path);
    if (typeof now === 'string') throw new Error(`${path} now fails without a mutant: ${now}`);
    return now.idleMs > 2 * idleMs + 1000 ? await this.failureOf(now, mutant) : failure;
  }

  async #run(
    path: string,
    maxCpuMs: number,
    maxIdleMs: number,
    variables: NodeJS.ProcessEnv,
  ): Promise<string | undefined> {
    const TMPDIR = fs.mkdtempSync(join(tmpdir(), 'mutant-'));
    const limit = `ulimit -t ${Math.ceil(maxCpuMs / 1000)}; exec "$@"`;
    const node = [process.execPath, '--import', JSON.parse(PROBE), '--test-reporter=tap'];
    const child = spawn('sh', ['-c', limit, 'sh', ...node, join(this.#folder, 'dist', path)], {
      env: { ...process.env, ...variables, TMPDIR, MUTANT_MAX_IDLE_MS: String(maxIdleMs) },
      stdio: ['ignore', 'pipe', 'ignore'],
      detached: true,
    });
    const stop = (): void => killGroup(Number(child.pid));
    let failure: string | undefined;
    createInterface(child.stdout).on('line', (line) => {
      failure ??= /^ *not ok \d+ - (.*)/.exec(line)?.[1];
      if (failure !== undefined) stop();
    });
    const [status] = await once(child.on('exit', stop), 'close');
    fs.rmSync(TMPDIR, { recursive: true, maxRetries: 3 });
    if (status === 0) return undefined;
    return failure ?? (status === null ? ENDLESS : `it exits with ${status}`);
  }
}
