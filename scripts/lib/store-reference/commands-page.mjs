/** Generates the reference of `kontiki-objectstore` from the program that parses its arguments. */
import { anchorOf, code, head, page, table } from './markdown.mjs';

export const COMMAND_MODULES = [
  'cli/program.ts',
  'cli/help/commands.ts',
  'cli/help/flags.ts',
  'cli/help/help.ts',
];

const INTRODUCTION = `\`kontiki-objectstore help COMMAND\` prints the same for one command. With
\`--json\`, a command prints [JSON](json.md).
[\`server\`](server.md) also reads MinIO's variables.`;

const EXIT_STATUSES = [
  ['0', 'The command has done its work, or its check has passed.'],
  [
    '1',
    'It has failed, or its check has. A command that takes `--yes` also exits with 1 when it ' +
      'only shows its plan.',
  ],
  ['2', 'An argument or a setting is wrong. `webhook drop` exits with 2 when it needs `--yes`.'],
];

/** Help texts are plain, so flags, paths and patterns get their backquotes here. */
const prose = (text) =>
  text.replace(/`[^`]*`|(?<![\w-])--[a-z][\w-]*|\S*[{*~]\S*(?<![,;)])/g, (found) =>
    found.startsWith('`') ? found : code(found),
  );

const sentence = (text) => `${prose(text).replace(/^[a-z]/, (first) => first.toUpperCase())}.`;

const block = (lines) => `\`\`\`text\n${lines.join('\n')}\n\`\`\``;

function flagTable(command, options) {
  const help = command.createHelp();
  const rows = options.map((one) => [code(one.flags), prose(help.optionDescription(one))]);
  return table(['flag', 'meaning'], rows);
}

const flagsNamed = (command, names) =>
  names.map((name) => command.options.find(({ long }) => long === name));

/** The links to the outputs that a command has, such as those of `ls` and `ls BUCKET`. */
function jsonLinks(words, command, outputs) {
  if (!command.options.some(({ long }) => long === '--json')) return [];
  const links = outputs.flatMap(({ names, anchor }) =>
    names
      .filter((name) => `${name} `.startsWith(`${words} `))
      .map((name) => `[${code(name)}](json.md#${anchor})`),
  );
  if (links.length > 0) return `JSON: ${links.join(', ')}.`;
  throw new Error(`${words} takes --json, and has no entry in cli/json-outputs.ts`);
}

function sectionOf([words, command], tables, outputs) {
  const { EXAMPLES, NOTES, CONNECTION, flagGroupsOf } = tables;
  const help = command.createHelp();
  const groups = flagGroupsOf(command, words);
  const isGrouped = ({ long }) => groups.some(({ names }) => names.includes(long));
  const own = command.options.filter((one) => !one.hidden && !isGrouped(one));
  const rows = [
    ...command.registeredArguments
      .filter(({ description }) => description)
      .map((one) => [code(one.name()), prose(help.argumentDescription(one))]),
    ...own
      .filter(({ long }) => long !== '--json')
      .map((one) => [
        code(one.flags),
        prose(help.optionDescription(one)) + (one.mandatory ? ' (required)' : ''),
      ]),
  ];
  return [
    `### ${words}`,
    code(help.commandUsage(command)),
    [sentence(command.description()), NOTES[words] ?? []].flat().join(' '),
    rows.length === 0 ? [] : table(['argument or flag', 'meaning'], rows),
    block(EXAMPLES[words]),
    jsonLinks(words, command, outputs),
    groups
      .filter(({ title }) => title !== CONNECTION.title)
      .map(({ title, names, example }) => [
        `**${title}**`,
        flagTable(command, flagsNamed(command, names)),
        block([example]),
      ]),
  ];
}

function connectionSection(status, { CONNECTION, flagGroupsOf }) {
  const [{ example }] = flagGroupsOf(status, 'status');
  return [
    `## ${CONNECTION.title}`,
    'All commands but `start`, `server`, `demo`, `restore` and `recover` talk to a running ' +
      'store, and take these flags.\nA variable stands for its flag.',
    flagTable(status, flagsNamed(status, CONNECTION.names)),
    block([example]),
  ];
}

export function commandsPage(modules, outputs) {
  const tables = Object.assign({}, ...COMMAND_MODULES.map((path) => modules[path]));
  const leaves = tables
    .commandsBelow(tables.createProgram())
    .filter(([, command]) => command.commands.length === 0);
  const groups = tables.COMMAND_GROUPS.map(({ title, names }) => ({
    title,
    members: names.flatMap((name) => leaves.filter(([words]) => words.split(' ')[0] === name)),
  })).filter(({ members }) => members.length > 0);
  const overview = groups.map(({ title, members }) => [
    title,
    members.map(([words]) => `[${code(words)}](#${anchorOf(words)})`).join(', '),
  ]);
  return page(
    head('The `kontiki-objectstore` command', 'the program'),
    table(['task', 'commands'], overview),
    INTRODUCTION,
    table(['exit status', 'meaning'], EXIT_STATUSES),
    connectionSection(new Map(leaves).get('status'), tables),
    groups.map(({ title, members }) => [
      `## ${title}`,
      members.map((member) => sectionOf(member, tables, outputs)),
    ]),
  );
}
