/** Control characters, line separators, and what changes the direction of the text around it. */
const UNSAFE = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu;

const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** One character as JSON would escape it: `\n`, `\u001b`. */
export function escapeCharacter(character: string): string {
  const units = character.split('').map((unit) => unit.charCodeAt(0).toString(16));
  return SHORT_ESCAPES[character] ?? units.map((hex) => `\\u${hex.padStart(4, '0')}`).join('');
}

/**
 * Text that is safe to show in a terminal or a log: it stays on one line and carries no escape
 * sequence. Such characters are written as `\n` or `\u001b`. Backslashes stay as they are, so the
 * function is idempotent, and its result is for people and not for parsing.
 */
export function printable(text: string): string {
  return text.replace(UNSAFE, escapeCharacter);
}

/** As `printable`, for a message of several lines: line feeds and tabs stay. */
export function printableLines(text: string): string {
  return text.replace(UNSAFE, (one) => (one === '\n' || one === '\t' ? one : escapeCharacter(one)));
}

/** A template tag: the values are made printable, and the line ends and tabs around them stay. */
export function escaped(parts: TemplateStringsArray, ...values: readonly unknown[]): string {
  return parts.reduce((text, part, i) => `${text}${printable(String(values[i - 1]))}${part}`);
}

/** A log message on one line, since a line break would look like another message. */
export function printableMessage(text: string): string {
  return printable(text.replace(/\r?\n\s*/g, ' | '));
}
