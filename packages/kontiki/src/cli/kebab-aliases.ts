import type { Command } from 'commander';
import { kebabCase } from './kebab-case.js';

/**
 * Gives each camelCase option, as Ratis names them, a kebab-case alias. The parser stores both
 * under the same name, so the alias needs no default and is never mandatory itself.
 */
export function addKebabAliases(command: Command): void {
  for (const option of [...command.options]) {
    const { long = '', flags, parseArg, argChoices } = option;
    const name = kebabCase(long);
    if (name === long) continue;
    const alias = command.createOption(name + flags.slice(flags.indexOf(long) + long.length));
    alias.description = option.description;
    if (argChoices !== undefined) alias.choices(argChoices);
    if (parseArg !== undefined) alias.argParser(parseArg);
    command.addOption(alias.hideHelp());
    option.description += `; also ${name}`;
  }
  command.commands.forEach(addKebabAliases);
}
