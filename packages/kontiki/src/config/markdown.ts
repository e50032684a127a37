import type { KeyDefinition } from './key-definition.js';
import { PARAMETER_KEYS } from './keys/parameter-keys.js';
import { RECONFIGURABLE_KEYS } from './keys/reconfigurable-keys.js';
import { UNUSED_KEYS } from './keys/unused-keys.js';
import { definitionOf, KEY_NAMES, type KeyName } from './registry.js';

const INTRODUCTION = `# Configuration reference

<!-- Generated from the settings registry by \`npm run generate\`; do not edit. -->

Settings use the names and value syntax of Apache Ratis. In a program, pass them as the \`options\`
of \`RaftServer.create\` (as text, or as numbers of milliseconds and bytes) or as a
\`RaftProperties\` object. The \`kontiki\` command takes \`-D key=value\` and \`--conf FILE\`
([Java properties or Hadoop XML](configuration-files.md)). \`kontiki config\` prints every setting
with its value, source and description.

An unknown setting causes a warning that suggests the closest known name. A program sees that
warning only if it passes a [logger](state-machines.md#logging). An invalid value is
rejected with \`KONTIKI_CONFIG_INVALID\`.

## Value syntax

| type | syntax |
|---|---|
| duration | a whole number and a unit: \`ns us ms s min h d\`; without one, the default's unit |
| size | a whole number of bytes, or with \`k m g t\` (powers of 1024): \`4m\`, \`4MB\`, \`4MiB\` |
| int, long | decimal, or hexadecimal with \`0x\`; \`_\` between digits is ignored |
| boolean | \`true\`, \`t\`, \`false\`, \`f\` in any case; anything else means the default |
| paths, list | separated by commas |
| retryPolicy | \`1ms,10, 1s,20\`: 10 retries after 1 ms, then 20 after 1 s; or another Ratis form |

\`\${name}\` in a value expands to the value of that setting, \`\${env.NAME:-text}\` to an
environment variable.

## Changing settings without a restart

On \`SIGHUP\`, \`kontiki server\` reloads its \`--conf\` files. Programs call
\`reconfigure(server.reconfiguration, properties)\`. A change to most settings is logged as
\`not reconfigurable\`, and needs a restart. These take effect immediately: \`kontiki.log.level\`,
${RECONFIGURABLE_KEYS.map((key) => `\`${key}\``).join(',\n')}.
`;

/** Escapes text for a table cell. */
function cell(text: string): string {
  return text.replaceAll('|', '\\|');
}

function row(...cells: readonly string[]): string {
  return `| ${cells.join(' | ')} |`;
}

function code(text: string): string {
  return `\`${cell(text)}\``;
}

function defaultCell(definition: KeyDefinition<unknown>): string {
  const { aliasOf, defaultText, fallback, ratisDefaultText } = definition;
  if (aliasOf !== undefined) return `same as ${code(aliasOf)}`;
  if (fallback !== undefined) {
    const factor = fallback.factor === 1 ? '' : `${fallback.factor} times `;
    return `${factor}${code(fallback.key)}`;
  }
  const own = defaultText === undefined || defaultText === '' ? 'not set' : code(defaultText);
  return ratisDefaultText === undefined ? own : `${own} (Ratis: ${code(ratisDefaultText)})`;
}

function keyRow(key: KeyName): string {
  const definition = definitionOf(key);
  const reason = UNUSED_KEYS.get(key);
  const effect = reason === undefined ? '' : ` **No effect:** ${reason}`;
  const meaning = cell(`${definition.meaning}${effect}`);
  const { type, range } = definition;
  return row(code(key), type, defaultCell(definition), cell(range), meaning);
}

/** The heading for a component: "server log" becomes "Server log settings". */
function titleOf(component: string): string {
  const name = component.replace(/^./, (first) => first.toUpperCase());
  return `${name.replace('Grpc', 'gRPC').replace(' rpc', ' RPC')} settings`;
}

/** The settings of one component. */
function section(component: string, keys: readonly KeyName[]): string {
  const head = [
    row('setting', 'type', 'default', 'values', 'description'),
    '|---|---|---|---|---|',
  ];
  return [`## ${titleOf(component)}`, '', ...head, ...keys.map(keyRow), ''].join('\n');
}

function parameterSection(): string {
  const rows = Object.entries(PARAMETER_KEYS).map(([key, meaning]) => row(code(key), meaning));
  const text = 'These Ratis parameters hold objects, not text. Programs pass them as options.';
  return [
    ...['## Object parameters', '', text, '', row('name in Ratis', 'description'), '|---|---|'],
    ...rows,
    '',
  ].join('\n');
}

/** The reference page of all settings, in Markdown. */
export function configurationPage(): string {
  const byComponent = new Map<string, KeyName[]>();
  for (const key of KEY_NAMES) {
    const { component } = definitionOf(key);
    const keys = byComponent.get(component);
    if (keys === undefined) byComponent.set(component, [key]);
    else keys.push(key);
  }
  const sections = [...byComponent].map(([component, keys]) => section(component, keys));
  return [INTRODUCTION, ...sections, parameterSection()].join('\n');
}

/** A Markdown table of the settings without effect, one row per reason. */
export function unusedKeysTable(): string {
  const byReason = new Map<string, string[]>();
  for (const [key, reason] of UNUSED_KEYS) {
    const keys = byReason.get(reason);
    if (keys === undefined) byReason.set(reason, [key]);
    else keys.push(key);
  }
  const rows = [...byReason].map(([reason, keys]) => row(cell(reason), keys.map(code).join(' ')));
  return [row('reason', 'settings'), '|---|---|', ...rows, ''].join('\n');
}
