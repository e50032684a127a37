import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command } from 'commander';
import { wrapExample } from '../internal/help.js';
import { COMMAND_GROUPS, EXAMPLES, flagGroupsOf } from './examples-help.js';
import { createProgram } from './program.js';

/** `completion` needs all commands, so they are all loaded for it. */
function wholeProgram(): Promise<Command> {
  const silent = { write: () => undefined };
  return createProgram(['completion'], { out: silent, err: silent });
}

function leaves(command: Command, words = ''): (readonly [string, Command])[] {
  if (command.commands.length === 0) return [[words, command]];
  return command.commands.flatMap((one) => leaves(one, `${words} ${one.name()}`.trimStart()));
}

/** The words of the command that the real parser chooses. No command runs. */
async function parse(line: string): Promise<string> {
  const program = await wholeProgram();
  let chosen = '';
  for (const [words, command] of leaves(program)) {
    command.action(() => {
      chosen = words;
    });
  }
  const [, args = ''] = /kontiki (.*?)(?:\)"| \|.*)?$/.exec(line) ?? [];
  await program.parseAsync(args.split(' '), { from: 'user' }).catch((error) => {
    assert.equal(error.exitCode, 0, `${line}: ${error.message}`);
    chosen = 'help';
  });
  return chosen;
}

test('the parser takes the examples of each command and of its groups of flags', async () => {
  for (const [words, command] of leaves(await wholeProgram())) {
    // The arguments of `sh` follow Ratis' rules.
    if (words === 'sh') continue;
    const ofGroups = flagGroupsOf(command, words).map(({ example }) => example);
    for (const line of [...(EXAMPLES[words] ?? []), ...ofGroups]) {
      assert.equal(await parse(line), words, line);
    }
  }
});

test('every command is in one group, whose example runs a command of it', async () => {
  assert.deepEqual(
    COMMAND_GROUPS.flatMap(({ names }) => names).sort(),
    [...(await wholeProgram()).commands.map((command) => command.name()), 'help'].sort(),
  );
  for (const { names, example } of COMMAND_GROUPS) {
    const [first = ''] = (await parse(example)).split(' ');
    assert.ok(names.includes(first), example);
  }
});

test('a long example is continued before a flag, never between a flag and its value', () => {
  const value = 'v'.repeat(40);
  assert.equal(
    wrapExample(`tool run --first ${value} --second ${value} -x`, '  '),
    `  tool run --first ${value} \\\n      --second ${value} -x`,
  );
});
