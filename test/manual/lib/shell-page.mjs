/** Follows a page of the manual as its reader would. `page-steps.mjs` says how a page is read. */
import { spawnSync } from 'node:child_process';
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  realpathSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { waitForLockSync } from 'fs-native-extensions';
import { findFreePorts } from 'kontiki/testing';
import { REPOSITORY } from '../../../scripts/lib/files.mjs';
import {
  AWS_CLI,
  CACHE,
  install,
  isInstalled,
  MC,
} from '../../../scripts/lib/installed-clients.mjs';
import { portMover } from './page-ports.mjs';
import { missingFrom, PageShell, WAIT_MS } from './page-shell.mjs';
import { runnable, stepsIn, textOf } from './page-steps.mjs';

export { PageShell };

/** The S3 clients that a page may use without a mark. */
const CLIENTS = { aws: AWS_CLI, mc: MC };
/** A path below one of these folders is moved into the test's folder. */
const SYSTEM_PATH = /(?<=^|[\s='",])\/(?=(?:mnt|srv|etc|data|var\/(?:lib|log|backups))(?![a-z]))/gm;
/** `0.0.0.0`, or a flag's value such as `:9000`. Servers of tests stay on loopback. */
const ALL_INTERFACES = /\b0\.0\.0\.0\b|(?<=address[ ='"]+)(?=:\d)/g;
const REPEAT_AFTER_MS = 1000;

/** The text of the files that a page has the reader save, by name. */
export function filesOfPage(page) {
  const files = stepsIn(textOf(page)).filter(({ kind }) => kind === 'file');
  return new Map(files.map(({ name, text }) => [name, text]));
}

/** The shell commands of a page, block by block. */
export function shellBlocks(page) {
  return stepsIn(textOf(page))
    .filter(({ kind }) => kind === 'commands')
    .map(({ text }) => text);
}

/** One reader, with a shell and any number of further terminals. */
class Reader {
  #open;
  #shell;
  #terminals = new Map();
  /** The shell or terminal of the latest commands. */
  #latest;

  constructor(open) {
    this.#open = open;
    this.#shell = open();
    this.#latest = this.#shell;
  }

  #terminal(name) {
    if (this.#terminals.has(name)) return this.#terminals.get(name);
    throw new Error(`nothing runs in a terminal named "${name}"`);
  }

  async #end(name, signal) {
    await this.#terminal(name).end(signal);
    this.#terminals.delete(name);
  }

  async #repeat({ text, status }, expected) {
    const deadline = performance.now() + WAIT_MS;
    for (;;) {
      const found = await this.#shell.attempt(text);
      const missing = missingFrom(this.#shell.output, expected);
      if (found === status && missing.length === 0) return;
      this.#checkTerminals();
      if (performance.now() > deadline) {
        const problem = `the status is ${found}; not printed:\n${missing.join('\n')}`;
        throw new Error(`${problem}\nThe output was:\n${this.#shell.output}`);
      }
      await setTimeout(REPEAT_AFTER_MS);
    }
  }

  async #type(step, next) {
    const { text, terminal, status } = step;
    if (terminal !== undefined) {
      if (this.#terminals.has(terminal)) await this.#end(terminal, 'SIGINT');
      this.#latest = this.#open();
      this.#terminals.set(terminal, this.#latest);
      this.#latest.begin(text);
      return;
    }
    this.#latest = this.#shell;
    if (step.isRepeated) {
      const isItsOutput = next?.kind === 'output' && next.terminal === undefined;
      await this.#repeat(step, isItsOutput ? next.text : '');
    } else if (status === 0) {
      await this.#shell.run(text);
    } else {
      const found = await this.#shell.attempt(text);
      if (found !== status) throw new Error(`the status is ${found}:\n${this.#shell.output}`);
    }
  }

  #checkTerminals() {
    const [name] = [...this.#terminals].find(([, shell]) => shell.hasFailed) ?? [];
    if (name !== undefined) throw new Error(`the command in the terminal "${name}" has failed`);
  }

  async take(step, next) {
    const { kind, text, terminal } = step;
    if (kind === 'commands') await this.#type(step, next);
    else if (kind === 'output') {
      await (terminal === undefined ? this.#latest : this.#terminal(terminal)).prints(text);
    } else if (kind === 'file') {
      await this.#shell.run(`cat > ${step.name} <<'END OF FILE'\n${text}END OF FILE`);
    } else if (kind === 'stop') await this.#end(terminal, 'SIGINT');
    else if (kind === 'kill') await this.#end(terminal, 'SIGKILL');
    else throw new Error('mark commands as `sh`, and their output as `text`');
    this.#checkTerminals();
  }

  /** What the terminals have printed, for the report of a failure. */
  get transcript() {
    return [...this.#terminals]
      .map(([name, { output }]) => `\nThe terminal "${name}" has printed:\n${output}`)
      .join('');
  }

  async close() {
    const shells = [this.#shell, ...this.#terminals.values()];
    await Promise.all(shells.map((shell) => shell.end('SIGKILL')));
  }
}

/** The steps with the test's folder and ports, and the variables that set the default ports. */
async function adapt(steps, folder, replacements) {
  const movePaths = (text) => text.replace(SYSTEM_PATH, () => `${folder}/`);
  const rewrite = (text) =>
    replacements
      .reduce((all, [from, to]) => all.replaceAll(movePaths(from), to), movePaths(text))
      .replace(/\bnpx (?=kontiki-objectstore\b)/g, '')
      .replace(ALL_INTERFACES, '127.0.0.1');
  const rewritten = steps.map((step) => ({
    ...step,
    text: rewrite(step.text ?? ''),
    name: step.name && rewrite(step.name),
  }));
  const typed = rewritten.filter(({ kind }) => kind !== 'output').map(({ text }) => text);
  const movePorts = await portMover(typed.join('\n'));
  const [closedPort] = await findFreePorts(1);
  return {
    steps: rewritten.map((step) => ({ ...step, text: movePorts(step.text) })),
    variables: {
      PAGE_NODE_PORT: movePorts('9854'),
      PAGE_S3_PORT: movePorts('9878'),
      PAGE_OZONE_PORT: movePorts('9862'),
      PAGE_OZONE_GRPC_PORT: movePorts('8981'),
      KONTIKI_NODE: movePorts('127.0.0.1:9854'),
      PAGE_SERVER_ADDRESS: movePorts('127.0.0.1:9000'),
      // A page that names no endpoint must fail, and not reach Amazon.
      AWS_ENDPOINT_URL: `http://127.0.0.1:${closedPort}`,
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_CONFIG_FILE: join(folder, '.aws/config'),
      AWS_SHARED_CREDENTIALS_FILE: join(folder, '.aws/credentials'),
      MC_CONFIG_DIR: join(folder, '.mc'),
    },
  };
}

/** The folders of the clients that the steps use, or undefined if this machine cannot get one. */
function clientFolders(steps) {
  const commands = steps.filter(({ kind }) => kind === 'commands').map(({ text }) => text);
  const used = Object.entries(CLIENTS)
    .filter(([name]) => new RegExp(`(^|[\\s(])${name} `).test(commands.join('\n')))
    .map(([, client]) => client);
  if (used.every(isInstalled)) return used.map(install);
  if (spawnSync('micromamba', ['--version']).status !== 0) return undefined;
  // Test files run side by side, and one would remove what another is installing.
  mkdirSync(CACHE, { recursive: true });
  const lock = openSync(join(CACHE, 'lock'), 'w');
  try {
    waitForLockSync(lock);
    return used.map(install);
  } finally {
    closeSync(lock);
  }
}

/** As `followPage`, for pairs of a page's name and its text. A failure names the page and line. */
export async function followTexts(t, texts, replacements = [], extraVariables = {}) {
  const written = texts.flatMap(([page, markdown]) =>
    runnable(stepsIn(markdown)).map((step) => ({ ...step, page })),
  );
  const clients = clientFolders(written);
  // A page is run whole or not at all.
  if (clients === undefined) return t.skip('micromamba is needed to install aws or mc');
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'kontiki-page-')));
  symlinkSync(join(REPOSITORY, 'node_modules'), join(folder, 'node_modules'), 'junction');
  const { steps, variables } = await adapt(written, folder, replacements);
  const PATH = [...clients, process.env.PATH].join(delimiter);
  const reader = new Reader(
    () => new PageShell(t, folder, { ...variables, ...extraVariables, PATH }),
  );
  let failure;
  for (const [at, step] of steps.entries()) {
    await reader.take(step, steps[at + 1]).catch((error) => {
      failure = `${step.page}:${step.line}: ${error.message}`;
    });
    if (failure !== undefined) break;
  }
  // Only then is all output of the terminals read.
  await reader.close();
  rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
  if (failure !== undefined) throw new Error(`${failure}${reader.transcript}`);
}

/**
 * Follows a page below `docs` for test `t`, in an empty folder. Of a list of pages, each continues
 * the one before it.
 *
 * The test has free ports in place of the page's and of the store's defaults, so write each port
 * whole, and not as `700$n`. Paths below `/mnt`, `/srv`, `/etc`, `/data` and `/var/lib` lead into
 * its folder. `aws` and `mc` are installed if the page uses them. `replacements` are pairs of any
 * other text that must change, such as a host name, and its substitute. Every shell gets
 * `variables`.
 */
export function followPage(t, pages, replacements = [], variables = {}) {
  const texts = [pages].flat().map((page) => [page, textOf(page)]);
  return followTexts(t, texts, replacements, variables);
}
