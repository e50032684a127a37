import { badArgument } from '../cli-error.js';
import { kebabCase } from '../kebab-case.js';

/** One option of a shell command; every option takes a value (spec: shell 2.3). */
export interface ShellOption {
  readonly name: string;
  readonly description: string;
  readonly required?: boolean;
  /** A long option in Ratis, so any unambiguous prefix is accepted. */
  readonly long?: boolean;
  /** Exactly one of the options with this mark must be given. */
  readonly choice?: string;
}

/** The parsed values of each option, in the given order. */
export class ShellArguments {
  readonly #values: ReadonlyMap<string, readonly string[]>;

  constructor(values: ReadonlyMap<string, readonly string[]>) {
    this.#values = values;
  }

  /** The first value counts when an option is repeated. */
  get(name: string): string | undefined {
    return this.#values.get(name)?.[0];
  }

  all(name: string): readonly string[] {
    return this.#values.get(name) ?? [];
  }

  /** The value of a required option. */
  require(name: string): string {
    return this.get(name) ?? '';
  }
}

/** The option that an argument names, with its value if it follows `=`. */
interface Named {
  readonly option: ShellOption;
  readonly value: string | undefined;
}

function findOption(options: readonly ShellOption[], name: string): ShellOption | undefined {
  const exact = options.find((option) => option.name === name || kebabCase(option.name) === name);
  if (exact !== undefined) return exact;
  const begun = options.filter((option) => option.long === true && option.name.startsWith(name));
  return name !== '' && begun.length === 1 ? begun[0] : undefined;
}

function optionOf(options: readonly ShellOption[], word: string): Named | undefined {
  const match = /^--?([^=]*)(?:=(.*))?$/s.exec(word);
  const option = match === null ? undefined : findOption(options, match[1] ?? '');
  return option === undefined ? undefined : { option, value: match?.[2] };
}

function isOptionLike(word: string): boolean {
  return /^--?[^-\d]/.test(word);
}

/** The missing options in definition order; a choice counts as one. */
function missingOf(
  options: readonly ShellOption[],
  values: ReadonlyMap<string, readonly string[]>,
): string[] {
  const missing: string[] = [];
  const choices = new Set<string>();
  for (const { name, required, choice } of options) {
    if (required === true && !values.has(name)) missing.push(name);
    if (choice === undefined || choices.has(choice)) continue;
    choices.add(choice);
    const members = options.filter((option) => option.choice === choice);
    if (members.some((member) => values.has(member.name))) continue;
    const texts = members.map((member) => `--${member.name} ${member.description}`);
    missing.push(`[${texts.join(', ')}]`);
  }
  return missing;
}

/**
 * Reads options in the forms that Ratis' shell takes: `-name value`, and beyond it `--name value`
 * and `-name=value`. Other words are ignored. Throws CliError with the reason as Ratis words it.
 */
export function parseShellOptions(
  options: readonly ShellOption[],
  words: readonly string[],
): ShellArguments {
  const values = new Map<string, string[]>();
  for (let i = 0; i < words.length; i++) {
    const word = words[i] ?? '';
    if (word === '--') break;
    const named = optionOf(options, word);
    if (named === undefined) {
      if (isOptionLike(word)) throw badArgument(`Unrecognized option: ${word}`);
      continue;
    }
    const { option } = named;
    const conflicting = options.find(
      ({ name, choice }) =>
        choice !== undefined &&
        choice === option.choice &&
        name !== option.name &&
        values.has(name),
    );
    if (conflicting !== undefined) {
      throw badArgument(
        `The option '${option.name}' was specified but an option from this group has already ` +
          `been selected: '${conflicting.name}'`,
      );
    }
    const next = words[i + 1];
    let value = named.value;
    if (value === undefined && next !== undefined && optionOf(options, next) === undefined) {
      value = next;
      i++;
    }
    if (value === undefined) throw badArgument(`Missing argument for option: ${option.name}`);
    values.set(option.name, [...(values.get(option.name) ?? []), value]);
  }
  const missing = missingOf(options, values);
  if (missing.length > 0) {
    throw badArgument(
      `Missing required option${missing.length > 1 ? 's' : ''}: ${missing.join(', ')}`,
    );
  }
  return new ShellArguments(values);
}
