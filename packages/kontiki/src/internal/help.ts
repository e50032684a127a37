/** The look of `--help` that our commands share: titled groups, and examples. */
import type { Command, Help, Option } from 'commander';

const COLUMNS = 80;

/** Commands or flags that belong together. */
export interface HelpGroup {
  readonly title: string;
  /** The names of sub-commands, or long flags such as `--dir`, in the order of the help. */
  readonly names: readonly string[];
  /** A whole command line that uses the group. */
  readonly example: string;
}

/** Breaks a long command line before flags, in the way of a shell, so that it can be pasted. */
export function wrapExample(example: string, lead: string): string {
  const [first = '', ...flags] = example.split(/ (?=-{1,2}[a-zA-Z])/);
  const lines: string[] = [];
  let line = lead + first;
  for (const flag of flags) {
    if (`${line} ${flag} \\`.length <= COLUMNS) {
      line += ` ${flag}`;
    } else {
      lines.push(line);
      line = `      ${flag}`;
    }
  }
  return [...lines, line].join(' \\\n');
}

const nameOf = (item: Command | Option): string =>
  'flags' in item ? (item.long ?? item.flags) : item.name();

/** Lists the sub-commands or flags of `command` in groups. Those that no group names come first. */
export function showInGroups(command: Command, groups: readonly HelpGroup[]): void {
  const groupItems: Help['groupItems'] = (_all, visible, headingOf) => {
    const sections = new Map<string, typeof visible>();
    for (const item of visible) {
      if (groups.some(({ names }) => names.includes(nameOf(item)))) continue;
      sections.set(headingOf(item), [...(sections.get(headingOf(item)) ?? []), item]);
    }
    for (const { title, names } of groups) {
      const items = names.flatMap((name) => visible.filter((item) => nameOf(item) === name));
      sections.set(`${title}:`, items);
    }
    return sections;
  };
  const formatItemList: Help['formatItemList'] = (heading, items) => {
    if (items.length === 0) return [];
    const group = groups.find(({ title }) => `${title}:` === heading);
    const example = group === undefined ? [] : [wrapExample(group.example, '  Example: ')];
    return [heading, ...items, ...example, ''];
  };
  command.configureHelp({ ...command.configureHelp(), groupItems, formatItemList });
}

/**
 * Appends examples to the help of each command below `parent`. They are listed by the words of a
 * command, such as `member add`, and a command also shows those of its sub-commands.
 */
export function showExamples(
  parent: Command,
  examples: Readonly<Record<string, readonly string[]>>,
  path = '',
): void {
  for (const command of parent.commands) {
    const words = `${path} ${command.name()}`.trimStart();
    command.addHelpText('after', () => {
      const lines = Object.entries(examples)
        .filter(([name]) => name === words || name.startsWith(`${words} `))
        .flatMap(([, own]) => own.map((example) => wrapExample(example, '  ')));
      return lines.length === 0 ? '' : `\nExamples:\n${lines.join('\n')}`;
    });
    showExamples(command, examples, words);
  }
}
