import { execFile, spawnSync } from 'node:child_process';
import { mkdtemp, readFile, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { promisify } from 'node:util';

/** A system call that succeeded on a file of the test, or a `step` that the program reported. */
export interface SystemCall {
  readonly kind: 'create' | 'write' | 'directWrite' | 'sync' | 'rename' | 'step';
  /** Relative to the test's folder, which itself is `.`. For a step, its name. */
  readonly path: string;
  readonly newPath?: string;
}

export const skipWithoutStrace =
  spawnSync('strace', ['-o', '/dev/null', 'true']).status === 0
    ? false
    : 'strace does not work here';

const CALLS = 'openat,write,writev,pwrite64,pwritev,fsync,fdatasync,/^rename';

/** Runs a module under strace. It has the variable `folder` and the function `step(name)`. */
export async function traceProgram(t: TestContext, program: string): Promise<SystemCall[]> {
  const parent = await realpath(await mkdtemp(join(tmpdir(), 'kontiki-trace-')));
  t.after(() => rm(parent, { recursive: true }));
  const [folder, trace] = [join(parent, 'files'), join(parent, 'trace')];
  const head = `
    import { mkdirSync, writeSync } from 'node:fs';
    const folder = ${JSON.stringify(folder)};
    const step = (name) => writeSync(1, 'step ' + name);
    mkdirSync(folder);`;
  const strace = ['-f', '-y', '-z', '-e', `trace=${CALLS}`, '-o', trace];
  const node = [process.execPath, '--input-type=module', '-e', head + program];
  const env = { ...process.env, UV_USE_IO_URING: '0' };
  await promisify(execFile)('strace', [...strace, ...node], { env });
  const lines = (await readFile(trace, 'utf8')).replaceAll(folder, '.').split('\n');
  const direct = new Set<string>();
  return lines.flatMap((line) => parse(line, direct) ?? []);
}

/** `direct` has the descriptors that were opened for direct I/O. */
function parse(line: string, direct: Set<string>): SystemCall | undefined {
  const step = /write\(1<.*"step (\w+)"/.exec(line)?.[1];
  if (step !== undefined) return { kind: 'step', path: step };
  const [, from, to] = /rename\w*\(.*?"(\.[^"]*)".*"(\.[^"]*)"/.exec(line) ?? [];
  if (from !== undefined && to !== undefined) return { kind: 'rename', path: from, newPath: to };
  const [, opened, created] = /openat\(.* = (\d+)<(\.[^>]*)>/.exec(line) ?? [];
  if (opened !== undefined && created !== undefined) {
    if (/O_DIRECT\b/.test(line)) direct.add(opened);
    else direct.delete(opened);
    return line.includes('O_CREAT') ? { kind: 'create', path: created } : undefined;
  }
  const [, call, descriptor, path] = /(\w+)\((\d+)<(\.[^>]*)>/.exec(line) ?? [];
  if (call === undefined || descriptor === undefined || path === undefined) return undefined;
  if (call.endsWith('sync')) return { kind: 'sync', path };
  return { kind: direct.has(descriptor) ? 'directWrite' : 'write', path };
}

/** What a power failure could lose after the calls so far, of the files that match a pattern. */
export class UnsyncedFiles {
  readonly #pattern: RegExp;
  readonly #contents = new Set<string>();
  readonly #names = new Set<string>();

  constructor(pattern: RegExp) {
    this.#pattern = pattern;
  }

  get all(): string[] {
    return [...this.#contents, ...[...this.#names].map((path) => `${path} (its name)`)];
  }

  follow({ kind, path, newPath = path }: SystemCall): void {
    if (kind === 'sync') {
      this.#contents.delete(path);
      for (const name of this.#names) {
        if (name.slice(0, name.lastIndexOf('/')) === path) this.#names.delete(name);
      }
    } else if (kind !== 'step' && this.#pattern.test(newPath)) {
      (kind === 'create' || kind === 'rename' ? this.#names : this.#contents).add(newPath);
    }
  }
}
