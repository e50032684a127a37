import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command } from 'commander';
import { createProgram } from '../program.js';
import { COMMAND_GROUPS, EXAMPLES, NAME, NOTES } from './commands.js';
import { flagGroupsOf } from './flags.js';
import { commandsBelow } from './help.js';

const leaves = (program: Command) =>
  commandsBelow(program).filter(([, command]) => command.commands.length === 0);

/** The words of the command that the real parser chooses. No command runs. */
async function parse(line: string): Promise<string> {
  const program = createProgram();
  let chosen = '';
  for (const [words, command] of leaves(program)) {
    command.configureOutput({ writeOut: () => undefined }).action(() => {
      chosen = words;
    });
  }
  const [name, ...args] = [...line.matchAll(/'([^']*)'|\S+/g)].map(([all, inner]) => inner ?? all);
  assert.equal(name, NAME);
  await program.parseAsync(args, { from: 'user' }).catch((error) => {
    assert.equal(error.exitCode, 0, `${line}: ${error.message}`);
    chosen = 'help';
  });
  return chosen;
}

function helpOf(command: Command): string {
  let text = '';
  const writeOut = (part: string): void => {
    text += part;
  };
  command.configureOutput({ writeOut, getOutHelpWidth: () => 80 }).outputHelp();
  return text;
}

test('every command has examples, which the parser takes for that command', async () => {
  const all = leaves(createProgram()).map(([words]) => words);
  assert.deepEqual(Object.keys(EXAMPLES).sort(), all.toSorted());
  assert.deepEqual(
    Object.keys(NOTES).filter((words) => !all.includes(words)),
    [],
  );
  for (const [words, lines] of Object.entries(EXAMPLES)) {
    assert.notEqual(lines.length, 0, words);
    for (const line of lines) assert.equal(await parse(line), words, line);
  }
});

test('every command is in one group, whose example runs a command of it', async () => {
  assert.deepEqual(
    COMMAND_GROUPS.flatMap(({ names }) => names).sort(),
    [...createProgram().commands.map((command) => command.name()), 'help'].sort(),
  );
  for (const { names, example } of COMMAND_GROUPS) {
    const [first = ''] = (await parse(example)).split(' ');
    assert.ok(names.includes(first), example);
  }
});

test('every flag of start and server is in one group', () => {
  for (const [words, command] of leaves(createProgram())) {
    if (words !== 'start' && words !== 'server') continue;
    assert.deepEqual(
      flagGroupsOf(command, words)
        .flatMap(({ names }) => names)
        .sort(),
      command.options.flatMap(({ long, hidden }) => (hidden ? [] : [long])).sort(),
    );
  }
});

test('the example of a group of flags uses one of them, and the parser takes it', async () => {
  for (const [words, command] of leaves(createProgram())) {
    for (const { names, example } of flagGroupsOf(command, words)) {
      assert.equal(await parse(example), words, example);
      assert.ok(
        example.split(' ').some((word) => names.includes(word)),
        example,
      );
    }
  }
});

test('the help shows every flag and every example, with long lines continued as in a shell', () => {
  for (const [words, command] of leaves(createProgram())) {
    const help = helpOf(command).replace(/ \\\n +/g, ' ');
    const ofGroups = flagGroupsOf(command, words).map(({ example }) => `Example: ${example}`);
    for (const line of [...(EXAMPLES[words] ?? []), ...ofGroups]) {
      assert.ok(help.includes(`\n  ${line}\n`), line);
    }
    for (const { flags, hidden } of command.options) {
      assert.equal(help.includes(`\n  ${flags}  `), !hidden, `${words} ${flags}`);
    }
  }
});

test('the overview lists the commands in their groups', () => {
  const lines = helpOf(createProgram()).matchAll(/^(?:(\w.*):$| {2}([a-z][\w-]*))/gm);
  assert.deepEqual(
    [...lines].map(([, title, name]) => title ?? name),
    ['Options', ...COMMAND_GROUPS.flatMap(({ title, names }) => [title, ...names])],
  );
});
