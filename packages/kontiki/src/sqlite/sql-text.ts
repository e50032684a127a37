/**
 * Splits SQL into statements, and finds what a replicated database cannot run. It looks only at the
 * tokens, so every member decides alike, whatever its driver. Triggers, views and defaults pass
 * through here when they are created.
 */
import { printable } from '../common/printable.js';
import { UnsupportedSqlError } from '../typed/errors.js';

/** One statement. */
export interface SqlText {
  /** With `?` for each parameter. */
  readonly text: string;
  /** For each `?`, the position or the name of its value. */
  readonly parameters: readonly (number | string)[];
  readonly effect: 'none' | 'rows' | 'schema';
  readonly hasReturning: boolean;
  /** Why only a query may run it. */
  readonly nondeterminism: string | undefined;
}

const TOKEN = new RegExp(
  [
    /[ \t\n\f\r\uFEFF]+|--[^\n]*|\/\*[\s\S]*?(?:\*\/|$)/,
    /('[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|\?\d*|[:@]?[\w$\u0080-\uffff]+|[\s\S])/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'g',
);
const PARAMETER = /^(\?\d*|[:@$].+)$/;

/**
 * A pattern for the words of a statement, which are in upper case and between spaces, and advice.
 */
type Rule = readonly [RegExp, string];

/** Where a table stands, SQLite takes a string for its name too. */
const table = (names: string): RegExp =>
  new RegExp(` (?:FROM|JOIN|INTO|UPDATE|TABLE|EXISTS) (?:\\S+ \\. )?["']?(${names}) `);

/** A name before a parenthesis is a call, unless it is that of a table. */
const call = (names: string): RegExp =>
  new RegExp(`(?<! (?:TABLE|EXISTS|INTO|REFERENCES|VIEW|WITH|RECURSIVE|\\.)) "?(${names}) \\( `);

const NEVER: readonly Rule[] = [
  [
    /^ (BEGIN|COMMIT|END|ROLLBACK|SAVEPOINT|RELEASE) /,
    'each command is one transaction, and throws to roll back',
  ],
  [
    /^ (?:EXPLAIN (?:QUERY PLAN )?)?(ATTACH|DETACH|VACUUM|PRAGMA) /,
    'Kontiki manages the file and its settings',
  ],
  [/ (?:(?:INSERT|UPDATE) OR|CONFLICT|RAISE \() (ROLLBACK) /, 'use ABORT, which is the default'],
  [/ (INITIALLY DEFERRED) /, 'order the statements so that each keeps the constraint'],
  [
    /^ CREATE (?:\w+ ){0,5}?["']?((?<=CREATE )TEMP(?:ORARY)?|TEMP(?= \.)) /,
    'a restart would lose it',
  ],
  [/ "?(_KONTIKI_\w*) /, 'such names are reserved'],
  [table('_KONTIKI_\\w*'), 'such names are reserved'],
  [call('SOUNDEX'), 'only some drivers have it'],
];

/** For the words outside of parentheses. */
const NEVER_OUTERMOST: readonly Rule[] = [
  [
    /^ (?:WITH .*? )?(?:UPDATE|DELETE) .* (LIMIT) /,
    'only some drivers have it here, so write WHERE id IN (SELECT id ... LIMIT n)',
  ],
];

export const CLOCK_ADVICE = 'pass context.now as a parameter';

const NOT_IN_COMMANDS: readonly Rule[] = [
  [/ "?(RANDOM) \( (?:\* )?\) /, 'pass context.random() or context.uuid() as a parameter'],
  [call('RANDOMBLOB'), 'pass context.uuid() as a parameter'],
  [/ (CURRENT_(?:TIMESTAMP|DATE|TIME)) /, CLOCK_ADVICE],
  [
    / "?(LAST_INSERT_ROWID|CHANGES|TOTAL_CHANGES) \( (?:\* )?\) /,
    'use RETURNING, or the result of run',
  ],
  [call('SQLITE_(?:VERSION|SOURCE_ID|OFFSET|COMPILEOPTION_\\w+)'), 'use it in a query'],
  [
    table('DBSTAT|SQLITE_(?:DBPAGE|TEMP_\\w+)|PRAGMA_(?!TABLE_X?INFO|INDEX_|FOREIGN_KEY_)\\w+'),
    'use it in a query',
  ],
];

export function differsText(what: string, advice: string): string {
  return printable(`${what} differs between members, so a command must not use it: ${advice}`);
}

/** A string or a quoted name keeps its first quote, so that it is never taken for a keyword. */
function wordOf(token: string): string {
  if (!/^['"`[]/.test(token)) return token.toUpperCase();
  return `${token[0] === "'" ? "'" : '"'}${token.slice(1, -1).toUpperCase().replace(/\W/g, '_')}`;
}

function outermost(words: string): string {
  let depth = 0;
  const isOutside = (word: string): boolean => {
    depth += Number(word === '(') - Number(word === ')');
    return depth === 0;
  };
  return words.split(' ').filter(isOutside).join(' ');
}

function firstMatch(rules: readonly Rule[], words: string): readonly [string, string] | undefined {
  for (const [pattern, advice] of rules) {
    const found = pattern.exec(words)?.[1];
    if (found !== undefined) return [found, advice];
  }
  return undefined;
}

function statementOf(text: string, words: string, parameters: SqlText['parameters']): SqlText {
  const refused = firstMatch(NEVER, words) ?? firstMatch(NEVER_OUTERMOST, outermost(words));
  if (refused !== undefined)
    throw new UnsupportedSqlError(`${refused[0]} is not supported: ${refused[1]}`);
  const differing = firstMatch(NOT_IN_COMMANDS, words);
  const isOfRows = /^ (SELECT|VALUES|WITH|INSERT|REPLACE|UPDATE|DELETE|EXPLAIN) /.test(words);
  const writes = / (INSERT|UPDATE|DELETE|INTO) /.test(words) && !words.startsWith(' EXPLAIN ');
  return {
    text,
    parameters,
    effect: !isOfRows ? 'schema' : writes ? 'rows' : 'none',
    hasReturning: words.includes(' RETURNING '),
    nondeterminism: differing && differsText(...differing),
  };
}

/** Throws UnsupportedSqlError. */
export function parseSql(sql: string): SqlText[] {
  if (typeof sql !== 'string' || sql.includes('\0')) {
    throw new UnsupportedSqlError(
      "SQL must be a string without NUL characters: save a file as UTF-8, and read it with 'utf8'",
    );
  }
  const statements: SqlText[] = [];
  let [text, words, positions] = ['', ' ', 0];
  let parameters: (number | string)[] = [];
  const finish = (): void => {
    if (words !== ' ') statements.push(statementOf(text, words, parameters));
    [text, words, positions, parameters] = ['', ' ', 0, []];
  };
  for (const [source, token] of sql.toWellFormed().matchAll(TOKEN)) {
    // SQLite would take the rest of such a file for a comment.
    if (/^--.*\r\s*\S/.test(source))
      throw new UnsupportedSqlError('a comment ends with CR alone: save the SQL with LF or CRLF');
    if (token === undefined) text += source;
    else if (token === ';' && (!words.startsWith(' CREATE TRIGGER ') || words.endsWith(' ; END ')))
      finish();
    else if (PARAMETER.test(token)) {
      const position = token === '?' ? positions + 1 : Number(token.slice(1));
      if (token.startsWith('?')) positions = Math.max(positions, position);
      parameters.push(token.startsWith('?') ? position - 1 : token.slice(1));
      text += '?';
      words += '? ';
    } else {
      text += token;
      words += `${wordOf(token)} `;
    }
  }
  finish();
  return statements;
}
