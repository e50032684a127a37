/** Checks shell commands that no test can run, as far as that is possible. */
import { spawnSync } from 'node:child_process';

const NAME = 'kontiki-objectstore';
const OPERATOR = /^[;&|()<>\n]$/;
/** A comment, a word with its quotes, or an operator with the number of its file descriptor. */
const TOKEN = /#.*|\d(?=[<>])|(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\s'"\\;&|()<>])+|[;&|()<>\n]/g;
/** What may stand before a command on its line. */
const PREFIX = /^(\w+=.*|npx|sudo|exec|env|if|then|else|do|until|while|!|\{)$/;

/** The words of each simple command. */
function commandsIn(text) {
  const commands = [[]];
  const joined = text.replaceAll('\\\n', ' ');
  for (const { 0: token, index } of joined.matchAll(TOKEN)) {
    const isDescriptor = /^\d[<>]/.test(joined.slice(index, index + 2));
    if (OPERATOR.test(token)) commands.push([]);
    else if (!token.startsWith('#') && !isDescriptor) commands.at(-1).push(token);
  }
  return commands;
}

const subcommandOf = (command, word) =>
  command.commands.find((one) => one.name() === word || one.aliases().includes(word));

/**
 * The arguments of the store's command among `words`. Its name is also that of an image, a service
 * and a user, so after `ssh`, `docker` and the like it counts only before a command or as the
 * command that they run.
 */
function argumentsIn(words, program) {
  const at = words.findIndex((word, place) => {
    if (word !== NAME) return false;
    const before = words.slice(0, place);
    const isRemote = before.at(-1) === '--' || ['ssh', 'exec'].includes(before.at(-2));
    const isFirst = before.every((one) => PREFIX.test(one));
    return isFirst || isRemote || subcommandOf(program, words[place + 1]) !== undefined;
  });
  return at < 0 ? undefined : words.slice(at + 1);
}

function problemOf(words, program) {
  let command = program;
  const operands = [];
  const path = [NAME];
  for (let at = 0; at < words.length; at++) {
    const word = words[at];
    if (word === '--help' || word === '-h') return undefined;
    if (/^--?[a-z]/i.test(word)) {
      const [flag, value] = word.split('=');
      const option = command.options.find(({ long, short }) => flag === long || flag === short);
      if (option === undefined) return `${path.join(' ')} has no flag ${flag}`;
      const takesNext = option.required || (option.optional && !words[at + 1]?.startsWith('-'));
      if (takesNext && value === undefined) at++;
      if (option.required && at >= words.length) return `${flag} needs a value`;
    } else if (operands.length === 0 && subcommandOf(command, word) !== undefined) {
      command = subcommandOf(command, word);
      path.push(word);
    } else {
      operands.push(word);
    }
  }
  const expected = command.registeredArguments;
  if (expected.length === 0 && command.commands.length > 0 && operands.length > 0) {
    return `${path.join(' ')} has no command ${operands[0]}`;
  }
  // A variable may stand for any number of words.
  if (operands.some((word) => word.startsWith('$'))) return undefined;
  const most = expected.at(-1)?.variadic ? Number.POSITIVE_INFINITY : expected.length;
  if (operands.length > most) return `${path.join(' ')} does not take ${operands[most]}`;
  const missing = expected.filter(({ required }) => required)[operands.length];
  return missing && `${path.join(' ')} needs <${missing.name()}>`;
}

/**
 * The commands, flags and arguments in `text` that `program`, the store's command, would refuse.
 */
export function usageProblems(text, program) {
  return commandsIn(text)
    .map((words) => argumentsIn(words, program))
    .filter((words) => words !== undefined)
    .flatMap((words) => problemOf(words, program) ?? []);
}

/** What `bash` cannot parse in `text`. */
export function syntaxProblems(text) {
  const { status, stderr, error } = spawnSync('bash', ['-n'], { input: text, encoding: 'utf8' });
  if (error !== undefined) throw error;
  return status === 0 && stderr === '' ? [] : [stderr.trim()];
}
