import { definitionOf, isKeyName } from '../registry.js';
import { isAccessKey } from './key-checks.js';
import { excerpt, INVISIBLE, refusal, type Setting, type Warnings } from './setting.js';

type Doubt = readonly [pattern: RegExp, reason: string];

const NO_TRAILING_COMMENTS =
  'a comment cannot follow a value; put it on a line of its own that begins with #';

/** What people write in a value that is not read as they mean it. */
const DOUBTS: readonly Doubt[] = [
  [/(^|\s)#|\s(\/\/|;|!|\/\*|<!--)/, NO_TRAILING_COMMENTS],
  [/^['‘’‚`«]|['‘’`»]$|["“”„]/, 'quotes are part of a value; remove them'],
  [/\$\{/, `a reference is not set, or refers to itself; set it, or write \${env.NAME:-default}`],
  [/^(\$[A-Za-z_(]|%\w+%|\{\{)/, `such a variable is not expanded; write \${env.NAME}`],
  [/^=/, 'it begins with a second =; remove one'],
  [/[\r\n]/, 'it has a line break; separate the elements of a list by commas'],
  [
    new RegExp(`[\\p{Cc}\\u2028\\u2029\\ufffd]|${INVISIBLE.source}`, 'u'),
    'it has an invisible or undecodable character; type it again',
  ],
];

const LIST_DOUBTS: readonly Doubt[] = [
  [/^\[(?![\da-f:.]+\]:\d)|^\{/i, 'a list has no brackets; write a, b'],
  [/[;，、；]/, 'the elements of a list are separated by commas'],
];

const NAME_DOUBTS: readonly Doubt[] = [
  [/^(?!\w+:\/\/).*#/, NO_TRAILING_COMMENTS],
  [/^\/?(CN|OU?|DC)\s*=/i, 'write the common name alone, not a distinguished name'],
];

const PATH_DOUBTS: readonly Doubt[] = [
  [/^~[/\\]/, `~ is not expanded; write \${env.HOME}`],
  [/^file:\//, 'write a path, not a URI'],
];

/** Invisible, but part of the spelling in Persian, Indic scripts and emoji. */
const JOINERS = /(?<=[^\p{ASCII}\p{Script=Latin}])(?:\u200c|\u200d|\ufe0f)/gu;

/** A second setting: a line end is missing, or a backslash joined two lines. */
const SWALLOWED_SETTING = /(?:raft|kontiki)\.[\w.-]{1,100}(?=\s*=|\s*:\s)/g;

export function isPathKey(key: string): boolean {
  return isKeyName(key) && definitionOf(key).type.startsWith('path');
}

/** Reports a value of any key that holds another setting. */
export function checkSwallowedSetting(setting: Setting, warnings: Warnings): void {
  const others = [...setting.value.matchAll(SWALLOWED_SETTING)].map(([key]) => key);
  const other = others.find(isAccessKey) ?? others.find(isKeyName);
  if (other === undefined) return;
  warnings.addOrRefuse(
    isAccessKey(other) || isAccessKey(setting.key),
    setting,
    `${other} is not set: it is read as part of the value of ${excerpt(setting.key)}; give each ` +
      'setting a line of its own, and check for a backslash at the end of the line above',
  );
}

/**
 * Reports what is doubtful in the expanded value of a known key that accepts any text. Numbers and
 * enumerations need no such check: their parsers refuse it.
 */
export function checkValue(setting: Setting, expanded: string, warnings: Warnings): void {
  const { key } = setting;
  if (!isKeyName(key)) return;
  const { type } = definitionOf(key);
  if (type === 'boolean' && expanded.trim() === '' && setting.line !== undefined) {
    warnings.add(setting, `${key} is empty, so it has its default; write true or false`);
  }
  const isList = type === 'list' || type === 'paths';
  if (!isList && type !== 'text' && type !== 'path') return;
  const doubts = [
    ...DOUBTS,
    ...(isList ? LIST_DOUBTS : []),
    ...(isAccessKey(key) ? NAME_DOUBTS : []),
    ...(isPathKey(key) ? PATH_DOUBTS : []),
  ];
  for (const element of (isList ? expanded.split(',') : [expanded]).map((part) => part.trim())) {
    const letters = element.replace(JOINERS, '');
    const reason = doubts.find(([pattern]) => pattern.test(letters))?.[1];
    if (reason === undefined) continue;
    const origin = expanded === setting.value ? '' : ` (from ${excerpt(setting.value.trim())})`;
    const text = `${key} has <${excerpt(element)}>${origin}: ${reason}`;
    if (isAccessKey(key)) throw refusal(setting, text);
    warnings.add(setting, text);
    return;
  }
}

/** Advice for a value that its parser refused, when the cause is one of the common ones. */
export function adviceOn(expanded: string): string | undefined {
  return DOUBTS.find(([pattern]) => pattern.test(expanded.trim()))?.[1];
}
