/** Pages of the documentation whose shell commands are run. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { REPOSITORY } from './files.mjs';

const BLOCK = /^( *)```(js|ts|sh|text)\n(.*?)^ *```$/gms;
const FILE_NAME = /^\/\/ (\S+\.m[jt]s)\n/;
const DONE = 'the commands are done';
/** How long to wait for a server's expected output. */
const PRINTED_AFTER_MS = 300_000;

/** The code blocks of a page in their order; those within lists have lost their indent. */
function blocksOf(page) {
  const text = readFileSync(join(REPOSITORY, 'docs', page), 'utf8');
  const blocks = [...text.matchAll(BLOCK)].map(([, indent, kind, body]) => ({
    kind,
    body: body.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
  }));
  // TypeScript without a file name is a fragment.
  return blocks.filter(({ kind, body }) => kind !== 'ts' || FILE_NAME.test(body));
}

/** The text of the files that a page has the reader save, by name. */
export function filesOfPage(page) {
  const files = blocksOf(page).map(({ body }) => [FILE_NAME.exec(body)?.[1], body]);
  return new Map(files.filter(([name]) => name !== undefined));
}

/** The shell commands of a page, block by block. */
export function shellBlocks(page) {
  return blocksOf(page)
    .filter(({ kind }) => kind === 'sh')
    .map(({ body }) => body);
}

/** Lines that are not in the output; `…` in them stands for anything. */
function missingFrom(output, expected) {
  const printed = output.split('\n').map((line) => line.trimEnd());
  return expected.split('\n').filter((line) => {
    const parts = line.split('…').map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
    const pattern = new RegExp(`^${parts.join('.*')}$`);
    return !printed.some((one) => pattern.test(one));
  });
}

/**
 * A shell in `folder` that has the `kontiki` command and exits on the first failure. Its processes
 * end with the test.
 */
export class PageShell {
  #child;
  #output = '';
  #exited;

  constructor(t, folder) {
    const command = join(folder, 'kontiki');
    const script = join(REPOSITORY, 'packages/kontiki/bin/kontiki.cjs');
    writeFileSync(command, `#!/bin/sh\nexec '${process.execPath}' '${script}' "$@"\n`);
    chmodSync(command, 0o755);
    const PATH = `${folder}${delimiter}${process.env.PATH}`;
    // The child must not attach to the test runner of this process.
    const { NODE_TEST_CONTEXT: _context, ...environment } = process.env;
    this.#child = spawn('bash', ['-eu'], {
      cwd: folder,
      env: { ...environment, PATH },
      detached: true,
    });
    t.after(() => {
      try {
        process.kill(-this.#child.pid, 'SIGKILL');
      } catch (error) {
        if (error.code !== 'ESRCH') throw error;
      }
    });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.on('data', (data) => {
        this.#output += data;
        this.#child.emit('printed');
      });
    }
    this.#exited = once(this.#child, 'exit');
  }

  /** Runs commands to their end, and returns what they printed. Rejects when one fails. */
  async run(commands) {
    this.#output = '';
    this.#child.stdin.write(`${commands}\necho '${DONE}'\n`);
    while (!this.#output.includes(DONE)) {
      const isOver = await Promise.race([
        once(this.#child, 'printed').then(() => false),
        this.#exited.then(() => true),
      ]);
      if (isOver) throw new Error(`a command failed:\n${commands}\n${this.#output}`);
    }
    this.#output = this.#output.replace(`${DONE}\n`, '');
    return this.#output;
  }

  /**
   * Waits until the last commands, or servers that they started, have printed these lines, where
   * `…` stands for anything.
   */
  async prints(expected) {
    const signal = AbortSignal.timeout(PRINTED_AFTER_MS);
    for (;;) {
      const missing = missingFrom(this.#output, expected.trimEnd());
      if (missing.length === 0) return;
      await once(this.#child, 'printed', { signal }).catch((cause) => {
        const text = `not printed:\n${missing.join('\n')}\nbut this:\n${this.#output}`;
        throw new Error(text, { cause });
      });
    }
  }
}

/**
 * Follows a page as a reader would, in an empty folder, for test `t`: a block that starts with
 * `// NAME.mjs` or `.mts` is written to that file, `sh` blocks run in one shell, and `text` blocks
 * are the expected output.
 * `replacements` are pairs of a text that must change, such as a port, and its
 * substitute.
 */
export async function followPage(t, page, replacements = []) {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-page-'));
  symlinkSync(join(REPOSITORY, 'node_modules'), join(folder, 'node_modules'), 'junction');
  const shell = new PageShell(t, folder);
  t.after(() => rmSync(folder, { recursive: true, force: true, maxRetries: 10 }));
  for (const { kind, body } of blocksOf(page)) {
    const text = replacements.reduce((all, [from, to]) => all.replaceAll(from, to), body);
    const name = FILE_NAME.exec(text)?.[1];
    if (kind === 'sh') await shell.run(text);
    else if (kind === 'text') await shell.prints(text);
    else if (name === undefined) throw new Error(`${page}: this file has no name:\n${text}`);
    else await shell.run(`cat > ${name} <<'END OF FILE'\n${text}END OF FILE`);
  }
}
