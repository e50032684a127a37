/**
 * Splits SQL into statements, and finds what a replicated database cannot run. It looks only at the
 * tokens, so every member decides alike, whatever its driver. Triggers, views and defaults pass
 * through here when they are created.
 */
import { printable } from '../common/printable.js';
import { UnsupportedSqlError } from '../typed/errors.js';

/** What the statements around the rebuild of a table ask for. */
export type Control = 'nothing' | 'foreignKeysOff' | 'foreignKeyCheck' | 'legacyAlterTable';

/** One statement. */
export interface SqlText {
  /** With `?` for each parameter. */
  readonly text: string;
  /** For each `?`, the position or the name of its value. */
  readonly parameters: readonly (number | string)[];
  readonly effect: 'none' | 'rows' | 'schema';
  readonly inserts: boolean;
  readonly deletes: boolean;
  /**
   * Whether it may write any amount before a trigger sees a row: SQLite first collects the rows of
   * `INSERT ... SELECT` in a temporary file, and a change of the schema runs no triggers.
   */
  readonly isOpenEnded: boolean;
  /** Why only a query may run it. */
  readonly nondeterminism: string | undefined;
  /** Such as `CURRENT_DATE`, if it has one. */
  readonly clockKeyword: string | undefined;
  /** Whether it names the table of AUTOINCREMENT's counters. */
  readonly namesSequence: boolean;
  readonly isTrigger: boolean;
  /** The table of a `DROP TABLE`. */
  readonly droppedTable: string | undefined;
  readonly renamesTable: boolean;
  /** Set for a statement that only a migration may have. */
  readonly control: Control | undefined;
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
const OPEN_ENDED = / INTO .* SELECT | RECURSIVE | WITH .* UNION /;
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

const pragma = (name: string, value: string): RegExp =>
  new RegExp(`^ PRAGMA (?:MAIN \\. )?${name} (?:= ["']?(?:${value})|\\( ["']?(?:${value}) \\)) $`);
const [ON, OFF] = ['ON|1|TRUE|YES', 'OFF|0|FALSE|NO'];

/** A migration is one transaction already, and has its foreign keys checked at its end. */
const CONTROLS: readonly (readonly [RegExp, Control])[] = [
  [/^ (?:BEGIN(?: DEFERRED| IMMEDIATE| EXCLUSIVE)?|COMMIT|END)(?: TRANSACTION)? $/, 'nothing'],
  [pragma('FOREIGN_KEYS', OFF), 'foreignKeysOff'],
  [pragma('FOREIGN_KEYS', ON), 'nothing'],
  [pragma('DEFER_FOREIGN_KEYS', ON), 'foreignKeysOff'],
  [pragma('DEFER_FOREIGN_KEYS', OFF), 'nothing'],
  [/^ PRAGMA (?:MAIN \. )?FOREIGN_KEY_CHECK (?:\( \S+ \) )?$/, 'foreignKeyCheck'],
  [pragma('LEGACY_ALTER_TABLE', `${ON}|${OFF}`), 'legacyAlterTable'],
];

/** For the words outside of parentheses. */
const NEVER_OUTERMOST: readonly Rule[] = [
  [
    /^ (?:WITH .*? )?(?:UPDATE|DELETE) .* (LIMIT) /,
    'only some drivers have it here, so write WHERE id IN (SELECT id ... LIMIT n)',
  ],
];

export const ONE_STATEMENT = 'run, get, all and values take one statement: use exec for several';
export const QUERY_WRITES = 'a query must not change the database: make it a command';
export const CLOCK_ADVICE = 'pass context.now as a parameter';

const NOT_IN_COMMANDS: readonly Rule[] = [
  [/ "?(RANDOM) \( (?:\* )?\) /, 'pass context.random() or context.uuid() as a parameter'],
  [call('RANDOMBLOB'), 'pass context.uuid() as a parameter'],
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

/** The tokens without spaces and comments. A doubled quote does not end a string or a name. */
function tokensOf(sql: string): string[] {
  const tokens: string[] = [];
  let last = '';
  for (const [, token = ''] of sql.matchAll(TOKEN)) {
    if (/^['"`]/.test(token) && last[0] === token[0]) tokens.push(tokens.pop() + token);
    else if (token !== '') tokens.push(token);
    last = token;
  }
  return tokens;
}

function unquoted(token: string): string {
  const [quote = ''] = token;
  if (quote === '[') return token.slice(1, -1);
  return /['"`]/.test(quote) ? token.slice(1, -1).replaceAll(quote + quote, quote) : token;
}

/**
 * A definition of the schema without what has no meaning: spaces, comments, the case of names and
 * their quotes. Those differ with the version of SQLite that has renamed a table.
 */
export function normalized(sql: string): string {
  const wordOf = (token: string): string =>
    token.startsWith("'") ? token : unquoted(token).toLowerCase();
  return JSON.stringify(tokensOf(sql).map(wordOf));
}

/** The functions, in lower case, that a table or an index calls outside of its defaults. */
export function namesInExpressions(sql: string): string[] {
  const words = tokensOf(sql).map((token) => token.toLowerCase());
  const names: string[] = [];
  let [depth, defaultDepth] = [0, Number.POSITIVE_INFINITY];
  for (const [i, word] of words.entries()) {
    if (word === ')' && --depth === defaultDepth) defaultDepth = Number.POSITIVE_INFINITY;
    if (word !== '(') continue;
    const before = words[i - 1] ?? '';
    if (before === 'default') defaultDepth = Math.min(depth, defaultDepth);
    if (depth < defaultDepth) names.push(unquoted(before));
    depth++;
  }
  return names;
}

function statementOf(
  text: string,
  words: string,
  parameters: SqlText['parameters'],
  isMigration: boolean,
): SqlText {
  const control = isMigration ? CONTROLS.find(([pattern]) => pattern.test(words))?.[1] : undefined;
  const refused = firstMatch(NEVER, words) ?? firstMatch(NEVER_OUTERMOST, outermost(words));
  if (refused !== undefined && control === undefined)
    throw new UnsupportedSqlError(`${refused[0]} is not supported: ${refused[1]}`);
  const differing = firstMatch(NOT_IN_COMMANDS, words);
  const isOfRows = /^ (SELECT|VALUES|WITH|INSERT|REPLACE|UPDATE|DELETE|EXPLAIN) /.test(words);
  const writes = / (INSERT|UPDATE|DELETE|INTO) /.test(words) && !words.startsWith(' EXPLAIN ');
  return {
    text,
    parameters,
    effect: control !== undefined ? 'none' : !isOfRows ? 'schema' : writes ? 'rows' : 'none',
    inserts: isOfRows && words.includes(' INTO '),
    deletes: isOfRows && words.includes(' DELETE FROM '),
    isOpenEnded: !isOfRows || OPEN_ENDED.test(words),
    clockKeyword: / (CURRENT_(?:TIMESTAMP|DATE|TIME)) /.exec(words)?.[1],
    namesSequence: / ["']?SQLITE_SEQUENCE /.test(words),
    isTrigger: words.startsWith(' CREATE TRIGGER '),
    droppedTable: words.startsWith(' DROP TABLE ')
      ? unquoted(tokensOf(text).at(-1) ?? '')
      : undefined,
    renamesTable: /^ ALTER TABLE .* RENAME TO /.test(words),
    control,
    nondeterminism: differing && differsText(...differing),
  };
}

/** Throws UnsupportedSqlError. */
export function parseSql(sql: string, isMigration = false): SqlText[] {
  if (typeof sql !== 'string' || sql.includes('\0')) {
    throw new UnsupportedSqlError(
      "SQL must be a string without NUL characters: save a file as UTF-8, and read it with 'utf8'",
    );
  }
  const statements: SqlText[] = [];
  let [text, words, positions] = ['', ' ', 0];
  let parameters: (number | string)[] = [];
  const finish = (): void => {
    if (words !== ' ') statements.push(statementOf(text, words, parameters, isMigration));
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
