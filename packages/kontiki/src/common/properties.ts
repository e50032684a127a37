import { InvalidArgumentError } from './errors.js';

const BLANK = /[ \t\f]/;
const LEADING_BLANKS = /^[ \t\f]+/;

const ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' };

/** True when the line ends with a backslash that is not itself escaped. */
function continues(line: string): boolean {
  let count = 0;
  while (count < line.length && line[line.length - 1 - count] === '\\') count++;
  return count % 2 === 1;
}

/** An entry as written in the file, with its escapes unresolved. */
export interface RawProperty {
  /** The 1-based line on which the entry begins. */
  readonly line: number;
  /** Number of whitespace characters before the key. */
  readonly indent: number;
  readonly key: string;
  /** `=`, `:`, or empty when only blanks follow the key. */
  readonly separator: string;
  readonly value: string;
}

interface LogicalLine {
  readonly line: number;
  readonly indent: number;
  readonly text: string;
}

/**
 * Joins continued lines, and drops comments and blank lines, even those preceded only by a
 * continuation. A backslash at the end of the text leaves an empty line.
 */
function logicalLines(text: string): LogicalLine[] {
  const natural = text.split(/\r\n|\r|\n/);
  if (natural.at(-1) === '') natural.pop();
  const logical: LogicalLine[] = [];
  let pending = '';
  let start = { line: 1, indent: 0 };
  for (const [i, raw] of natural.entries()) {
    const line = raw.replace(LEADING_BLANKS, '');
    if (pending === '' && (line === '' || line.startsWith('#') || line.startsWith('!'))) continue;
    if (pending === '') start = { line: i + 1, indent: raw.length - line.length };
    const isLast = i === natural.length - 1;
    const isContinued = continues(line);
    const whole: string = pending + (isContinued ? line.slice(0, -1) : line);
    pending = isContinued && !isLast ? whole : '';
    if (!isContinued || isLast) logical.push({ ...start, text: whole });
  }
  return logical;
}

/** Resolves the escapes of a key or value. Throws InvalidArgumentError on a malformed `\uXXXX`. */
export function unescapeProperty(text: string): string {
  if (!text.includes('\\')) return text;
  let result = '';
  for (let i = 0; i < text.length; i++) {
    const char = text.charAt(i);
    if (char !== '\\') {
      result += char;
      continue;
    }
    const next = text.charAt(++i);
    if (next !== 'u') {
      result += ESCAPES[next] ?? next;
      continue;
    }
    const hex = text.slice(i + 1, i + 5);
    if (!/^[0-9a-fA-F]{4}$/.test(hex)) {
      throw new InvalidArgumentError(`malformed \\uXXXX escape in properties text: \\u${hex}`);
    }
    result += String.fromCharCode(Number.parseInt(hex, 16));
    i += 4;
  }
  return result;
}

/** Where the key of a logical line ends: at the first unescaped `=`, `:` or blank. */
function keyEnd(line: string): number {
  let i = 0;
  while (i < line.length) {
    const char = line.charAt(i);
    if (char === '=' || char === ':' || BLANK.test(char)) return i;
    i += char === '\\' ? 2 : 1;
  }
  return line.length;
}

/** The entries of Java `.properties` text in order, including duplicate keys. */
export function rawProperties(text: string): RawProperty[] {
  return logicalLines(text).map(({ line, indent, text: entry }) => {
    const end = keyEnd(entry);
    const [gap = '', separator = ''] = /^[ \t\f]*([=:]?)[ \t\f]*/.exec(entry.slice(end)) ?? [];
    const value = entry.slice(end + gap.length);
    return { line, indent, key: entry.slice(0, end), separator, value };
  });
}

/**
 * Parses Java `.properties` text (spec: storage 2): comments, continuation lines, escapes and all
 * line endings. The last duplicate key wins. Throws InvalidArgumentError on a malformed `\uXXXX`
 * escape.
 */
export function parseProperties(text: string): Map<string, string> {
  const entries = new Map<string, string>();
  for (const { key, value } of rawProperties(text)) {
    entries.set(unescapeProperty(key), unescapeProperty(value));
  }
  return entries;
}

function encode(text: string, escapeAllSpaces: boolean): string {
  return text
    .replace(/[\\=:#!]/g, '\\$&')
    .replaceAll('\t', '\\t')
    .replaceAll('\n', '\\n')
    .replaceAll('\r', '\\r')
    .replaceAll('\f', '\\f')
    .replace(escapeAllSpaces ? / /g : /^ /, '\\ ');
}

/** One `key=value` line without a line end, escaped as Java writes it (spec: storage 2). */
export function formatPropertiesEntry(key: string, value: string): string {
  return `${encode(key, true)}=${encode(value, false)}`;
}
