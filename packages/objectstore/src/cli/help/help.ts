/** Shapes `--help`. `npm run generate` makes docs/objectstore/commands.md from the same tables. */
import type { Command } from 'commander';
import { showExamples, showInGroups } from 'kontiki/internal';
import { COMMAND_GROUPS, EXAMPLES, NOTES } from './commands.js';
import { flagGroupsOf } from './flags.js';

const NOTE_COLUMNS = 80;

const ENDING = `
The exit status is 1 for a failure, and 2 for a wrong argument or setting.
The manual begins at docs/objectstore/README.md, in the repository and in the
folder of the installed package.`;

/** Every command below `parent`, with its words, such as `node pause`. */
export function commandsBelow(parent: Command, path = ''): (readonly [string, Command])[] {
  return parent.commands.flatMap((command) => {
    const words = `${path} ${command.name()}`.trimStart();
    return [[words, command] as const, ...commandsBelow(command, words)];
  });
}

/** Call it when the program has all its commands. */
export function addHelp(program: Command): void {
  for (const [words, command] of commandsBelow(program)) {
    showInGroups(command, flagGroupsOf(command, words));
    const note = NOTES[words];
    if (note === undefined) continue;
    command.addHelpText('after', () => `\n${command.createHelp().boxWrap(note, NOTE_COLUMNS)}`);
  }
  showExamples(program, EXAMPLES);
  // The overview shows only names, so that most descriptions fit beside them.
  program.configureHelp({ subcommandTerm: (command) => command.name() });
  showInGroups(program, COMMAND_GROUPS);
  program.addHelpText('after', ENDING);
}
