/**
 * Reads a page of the manual as the steps that its reader takes. `shell-page.mjs` carries them out.
 *
 * An `sh` block is typed into the reader's shell, and a `text` block has lines that the latest
 * commands print. A block that starts with `// NAME.mjs` or `.mts` is a file that the reader saves.
 * Comments, which readers do not see, say the rest. These concern the block that follows:
 *
 *   <!-- terminal: NAME -->   runs in the foreground of a new terminal, while the page goes on. If
 *                             an earlier block still runs under that name, it gets Ctrl-C first.
 *   <!-- status: N -->        its last command exits with N
 *   <!-- repeat -->           is run again until it succeeds and prints the block after it
 *   <!-- needs: WHAT -->      cannot run in a test. It is only checked, and its output is ignored.
 *   <!-- file: NAME -->       is saved under that name
 *   <!-- output: NAME -->     is output, whatever its language; with a name, of that terminal
 *   <!-- sample -->           is not output, and is ignored. It cannot be an `sh` block.
 *
 * These are steps of their own:
 *
 *   <!-- stop: NAME -->       Ctrl-C in that terminal; waits until its commands have ended
 *   <!-- kill: NAME -->       the same with SIGKILL
 *   <!-- run: COMMANDS -->    what happens to the reader, such as the loss of a drive, or a check
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '../../../scripts/lib/files.mjs';

const MARKS = 'terminal|status|repeat|needs|file|output|sample|stop|kill|run';
const MARK = String.raw`^ *<!-- (?<mark>${MARKS})(?::\s(?<value>.*?))?\s-->$`;
const BLOCK = String.raw`^(?<indent> *)\`{3}(?<language>\w*)\n(?<body>.*?)^ *\`{3}$`;
const PART = new RegExp(`${MARK}|${BLOCK}`, 'gms');
const FILE_NAME = /^\/\/ (\S+\.m[jt]s)\n/;
/** Other names of the shell, under which a block would escape the tests. */
const OTHER_SHELLS = ['bash', 'shell', 'console', 'zsh'];

function stepOf(language, text, marks) {
  if (language === 'sh' && marks.file === undefined) {
    if (marks.sample !== undefined || marks.output !== undefined) {
      throw new Error('an sh block is either run, or marked with what it needs');
    }
    return {
      kind: 'commands',
      text,
      needs: marks.needs,
      terminal: marks.terminal,
      status: Number(marks.status ?? 0),
      isRepeated: marks.repeat !== undefined,
    };
  }
  if (marks.sample !== undefined || marks.needs !== undefined) return undefined;
  const name = marks.file ?? FILE_NAME.exec(text)?.[1];
  if (name !== undefined) return { kind: 'file', text, name };
  if (language === 'text' || marks.output !== undefined) {
    return { kind: 'output', text, terminal: marks.output || undefined };
  }
  return OTHER_SHELLS.includes(language) ? { kind: 'other-shell', text } : undefined;
}

/** The steps of a page's text in their order, each with its line. */
export function stepsIn(markdown) {
  const steps = [];
  let marks = {};
  for (const match of markdown.matchAll(PART)) {
    const { mark, value = '', indent, language, body } = match.groups;
    const line = markdown.slice(0, match.index).split('\n').length;
    if (mark === 'run') {
      steps.push({ kind: 'commands', text: `${value}\n`, status: 0, line });
    } else if (mark === 'stop' || mark === 'kill') {
      steps.push({ kind: mark, terminal: value, line });
    } else if (mark !== undefined) {
      marks[mark] = value;
    } else {
      const step = stepOf(language, body.replaceAll(new RegExp(`^${indent}`, 'gm'), ''), marks);
      if (step !== undefined) steps.push({ ...step, line });
      marks = {};
    }
  }
  return steps;
}

/** The text of a page, whose path is below `docs`. */
export const textOf = (page) => readFileSync(join(REPOSITORY, 'docs', page), 'utf8');

/** Leaves out the commands that cannot run in a test, and what the page shows as their output. */
export function runnable(steps) {
  let isSkipping = false;
  return steps.filter(({ kind, needs, terminal }) => {
    if (kind === 'commands') isSkipping = needs !== undefined;
    const follows = kind === 'commands' || (kind === 'output' && terminal === undefined);
    return !(follows && isSkipping);
  });
}
