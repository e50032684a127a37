import { type RawProperty, rawProperties, unescapeProperty } from '../../common/properties.js';
import { isKeyName } from '../registry.js';
import { hasOwnPrefix, isAccessKey } from './key-checks.js';
import { excerpt, lineAt, refusal, type Setting, type Warnings } from './setting.js';
import { isPathKey } from './value-checks.js';

const FORMATS =
  'the format is Java properties (one full key=value on each line) or Hadoop XML (<configuration>)';
const DOUBLE_BACKSLASHES = 'write / or \\\\ for a backslash';

/** Entries that give another format away; the pattern sees key, separator and value. */
const OTHER_FORMATS: readonly (readonly [RegExp, string])[] = [
  [/^\{\\rtf/, 'rich text (RTF)'],
  [/^%PDF-/, 'PDF'],
  [/^-----BEGIN/, 'a PEM certificate or key'],
  [/^(\{|\[\s*(\{|"[^"]*"\s*,|$))/, 'JSON'],
  [/^[\w."-]+\s*[=:]?\{\s*$/, 'a block of HOCON or JSON'],
  [/^(<{7}|>{7})/, 'an unresolved merge conflict'],
  [/^<[?!/a-zA-Z]/, 'XML, which must begin on the first line'],
  [/^\/\*(?!.*\*\/)/, 'a block comment, which would not disable the lines in it'],
  [/^(export|set|setenv|ENV) "?[\w.-]+=|^\$env:/, 'a shell script'],
];

const SECTION = /^\[.*\]\s*([#;].*)?$/;
const FOREIGN_COMMENT = /^(;|\/\/|\/\*)/;
/** Editors show these as line ends, and Java does not: the setting is part of the line above. */
const FALSE_LINE_END = /[\u0085\u2028\u2029][ \t]*(?:raft|kontiki)\./;

function textOf({ key, separator, value }: RawProperty): string {
  return `${key}${separator === '' && value !== '' ? ' ' : separator}${value}`;
}

/** A key with nothing after its colon, and below it what is no setting by itself. */
function opensYamlBlock(entry: RawProperty, next: RawProperty | undefined): boolean {
  if (entry.separator !== ':' || !/^([|>][+-]?)?\s*(#.*)?$/.test(entry.value)) return false;
  if (next === undefined || isKeyName(next.key)) return false;
  return next.indent > entry.indent || next.key === '-';
}

function refuseOtherFormats(entries: readonly RawProperty[], file: string): void {
  let section: RawProperty | undefined;
  for (const [i, entry] of entries.entries()) {
    const text = textOf(entry);
    const format = opensYamlBlock(entry, entries[i + 1])
      ? 'nested YAML'
      : OTHER_FORMATS.find(([pattern]) => pattern.test(text))?.[1];
    if (format !== undefined) {
      throw refusal({ file, line: entry.line }, `this looks like ${format}; ${FORMATS}`);
    }
    if (SECTION.test(text)) section = entry;
    else if (section !== undefined && dependsOnSection(entry)) {
      throw refusal(
        { file, line: entry.line },
        `${excerpt(entry.key)} is under the INI or TOML section ${excerpt(textOf(section))} of ` +
          `line ${section.line}, and sections are not read; ${FORMATS}`,
      );
    }
  }
}

/** Full keys mean the same with and without the heading above them. */
function dependsOnSection({ key }: RawProperty): boolean {
  return !hasOwnPrefix(key) && !isKeyName(key) && !FOREIGN_COMMENT.test(key);
}

/** Java drops a backslash that begins no escape, and `C:\temp` has a tab in it. */
function checkBackslashes(setting: Setting, raw: string, warnings: Warnings): void {
  const { key, value } = setting;
  const harmless = isKeyName(key) ? /[\\u:=#! ]/ : /[\\u:=#! tnrf]/;
  const lost = [...raw.matchAll(/\\(.)/gs)].some(([, next = '']) => !harmless.test(next));
  if (!lost) return;
  warnings.addOrRefuse(
    isAccessKey(key) || isPathKey(key),
    setting,
    `a backslash begins an escape, so ${excerpt(key)} ` +
      `${isKeyName(key) ? `reads as <${excerpt(value)}>` : 'loses one'}; ${DOUBLE_BACKSLASHES}`,
  );
}

function settingOf(entry: RawProperty, file: string): Setting {
  const { line } = entry;
  try {
    const key = unescapeProperty(entry.key).trim();
    return { key, value: unescapeProperty(entry.value), file, line, isFinal: false };
  } catch (error) {
    const reason = `malformed \\uXXXX escape; ${DOUBLE_BACKSLASHES}`;
    throw refusal({ file, line }, reason, error);
  }
}

/**
 * The settings of a Java properties file. Any text is valid in that format, so this also looks for
 * signs that another one was meant. Throws ConfigurationFileError.
 */
export function readProperties(content: string, file: string, warnings: Warnings): Setting[] {
  // Files that were concatenated have byte order marks further down.
  const text = content.replace(/^\ufeff+/gm, '');
  const falseEnd = FALSE_LINE_END.exec(text);
  if (falseEnd !== null) {
    const at = { file, line: lineAt(text, falseEnd.index) };
    throw refusal(at, `${falseEnd[0].charAt(0)} does not end a line; use LF or CRLF`);
  }
  const entries = rawProperties(text);
  refuseOtherFormats(entries, file);
  const settings: Setting[] = [];
  for (const entry of entries) {
    const at = { file, line: entry.line };
    if (SECTION.test(textOf(entry))) {
      warnings.add(at, `the section heading ${excerpt(textOf(entry))} is ignored`);
    } else if (FOREIGN_COMMENT.test(entry.key)) {
      warnings.add(at, 'this line is ignored; begin a comment with #');
    } else if (textOf(entry).trim() !== '') {
      const setting = settingOf(entry, file);
      checkBackslashes(setting, entry.value, warnings);
      if (isKeyName(setting.key) && entry.separator === '' && entry.value === '') {
        warnings.add(at, `${setting.key} has no = and no value, so it is set to the empty text`);
      }
      settings.push(setting);
    }
  }
  return settings;
}
