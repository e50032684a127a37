/**
 * Reads a file of YAML or JSON that may hold secrets. The library only parses it: its own
 * conversion takes quadratic time for wide mappings and for aliases, and its errors quote the file.
 */
import { badArgument } from 'kontiki/cli';
import {
  type Alias,
  Composer,
  type CST,
  type ErrorCode,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  type Node,
  Parser,
  type Scalar,
  type YAMLMap,
} from 'yaml';

const MAX_DEPTH = 32;
/** With all aliases replaced. Each value counts as `VALUE_BYTES` and its text. */
const MAX_EXPANDED_BYTES = 16 * 1024 * 1024;
const VALUE_BYTES = 8;

const QUOTE = 'Put quotes around a value that has special characters';
const NO_YAML = `this is no YAML or JSON. ${QUOTE}`;
const TOO_DEEP = `values are nested more than ${MAX_DEPTH} levels deep`;
const PROBLEMS: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: 'a backslash begins no valid escape. Double it, or use single quotes',
  BAD_INDENT: 'the indentation is wrong, or a bracket is not closed',
  MISSING_CHAR: 'a quote, a bracket, a comma, a colon or a space is missing',
  TAB_AS_INDENT: 'a tab is used for indentation. Use spaces',
  TAG_RESOLVE_FAILED: `a value begins with ! or does not fit its tag. ${QUOTE}`,
};

type Refuse = (offset: number, problem: string) => Error;

/** Null for an empty file. */
export function parseYaml(text: string, path: string): unknown {
  const lineCounter = new LineCounter();
  const refuse: Refuse = (offset, problem) => {
    const { line, col } = lineCounter.linePos(offset);
    return badArgument(`${path} is not valid at line ${line}, column ${col}: ${problem}`);
  };
  const [document, second] = documentsOf(tokensOf(text, lineCounter, refuse));
  const problem = document?.errors[0] ?? document?.warnings[0];
  if (problem !== undefined) throw refuse(problem.pos[0], PROBLEMS[problem.code] ?? NO_YAML);
  if (second !== undefined)
    throw refuse(second.range[0], 'a second document begins. Merge the two');
  return new Converter(refuse).convert(document?.contents ?? null, []);
}

/** Ends at the first token that is wrong or too deep, where the library would go on to the end. */
function* tokensOf(text: string, lineCounter: LineCounter, refuse: Refuse): Generator<CST.Token> {
  const parser = new Parser(lineCounter.addNewLine);
  lineCounter.addNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) {
      if (token.type === 'error') throw refuse(token.offset, NO_YAML);
      yield token;
    }
    if (parser.stack.length > 2 * MAX_DEPTH) throw refuse(parser.offset, TOO_DEEP);
  }
  yield* parser.end();
}

/** The first two. */
function documentsOf(tokens: Iterable<CST.Token>) {
  const composer = new Composer({
    // For these, the library compares each name with all others.
    uniqueKeys: false,
    resolveKnownTags: false,
    customTags: (tags) =>
      tags.filter((one) => typeof one === 'string' || !one.tag.endsWith('omap')),
  });
  const { stackTraceLimit } = Error;
  // A broken file can have an error at every character, and their stacks would take seconds.
  Error.stackTraceLimit = 0;
  try {
    const [first, second] = composer.compose(tokens, true);
    return [first, second];
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/** The names that lead to a value. An item of a list has the empty name. */
type Path = readonly string[];

class Converter {
  readonly #refuse: Refuse;
  readonly #anchors = new Map<string, Node>();
  readonly #targets = new Map<Alias, Node>();
  /** The alias that is being replaced. Anchors count where they stand, and not where it does. */
  #alias: Alias | undefined;
  #bytes = 0;

  constructor(refuse: Refuse) {
    this.#refuse = refuse;
  }

  convert(given: unknown, path: Path): unknown {
    if (given === null) return null;
    const node = given as Node;
    this.#bytes += VALUE_BYTES + (isScalar(node) ? (node.source?.length ?? 0) : 0);
    if (this.#bytes > MAX_EXPANDED_BYTES) {
      const next = 'Split the file, or name a policy in place of repeating it';
      throw this.#error(
        this.#alias ?? node,
        `with its aliases replaced it exceeds 16 MiB. ${next}`,
      );
    }
    if (path.length > MAX_DEPTH) {
      throw this.#error(this.#alias ?? node, `${TOO_DEEP}, or contain themselves`);
    }
    if (isAlias(node)) return this.#replace(node, path);
    if (node.anchor !== undefined && this.#alias === undefined)
      this.#anchors.set(node.anchor, node);
    if (isScalar(node)) return scalarOf(node, path);
    if (isMap(node)) return this.#mapping(node, path);
    if (!isSeq(node)) throw this.#error(node, 'this is no mapping, list or value');
    const inside = [...path, ''];
    return node.items.map((item) => this.convert(item, inside));
  }

  #replace(alias: Alias, path: Path): unknown {
    const target = this.#targets.get(alias) ?? this.#anchors.get(alias.source);
    if (target === undefined) {
      throw this.#error(alias, `a value begins with * and names no earlier anchor. ${QUOTE}`);
    }
    this.#targets.set(alias, target);
    const outer = this.#alias;
    this.#alias ??= alias;
    const value = this.convert(target, path);
    this.#alias = outer;
    return value;
  }

  #mapping(node: YAMLMap, path: Path): object {
    const entries = new Map<string, unknown>();
    const merged = new Map<string, unknown>();
    for (const { key, value } of node.items) {
      if (!isScalar(key)) throw this.#error(node, `a name in this mapping is no text. ${QUOTE}`);
      const name = key.source ?? '';
      this.convert(key, path);
      // As in `{ secret: ab,cd }`. A later error would print the second half as an unknown name.
      if (value === null) throw this.#error(key, `a name has no value. ${QUOTE}`);
      if (entries.has(name)) throw this.#error(key, 'a name is repeated. Merge the two');
      if (name !== '<<' || key.type !== 'PLAIN') {
        entries.set(name, this.convert(value, [...path, name]));
        continue;
      }
      for (const source of [this.#merge(value, path)].flat()) {
        if (typeof source !== 'object' || source === null || Array.isArray(source)) {
          throw this.#error(key, '<< takes a mapping, or a list of them');
        }
        for (const [one, its] of Object.entries(source)) if (!merged.has(one)) merged.set(one, its);
      }
    }
    return Object.fromEntries([...merged, ...entries]);
  }

  /** A merge counts as a level, which ends a mapping that merges itself. */
  #merge(value: unknown, path: Path): unknown {
    return this.convert(value, ['', ...path]);
  }

  #error(node: Node, problem: string): Error {
    return this.#refuse(node.range?.[0] ?? 0, problem);
  }
}

/**
 * Most conditions of a policy compare texts. There `007`, `1.10` and `True` stay as they are typed:
 * as 7, 1.1 and true they would match nothing, and a Deny would deny nothing.
 */
function scalarOf({ value, source = '' }: Scalar, path: Path): unknown {
  if (value === null || typeof value === 'string') return value;
  if (typeof value !== 'number' && typeof value !== 'boolean') return source;
  const names = path.filter((name) => name !== '');
  // Ids of clients and subjects can be long numbers.
  if (names[0] === 'providers' && /^(clientId|require)$/.test(names[1] ?? '')) return source;
  const isText = names.at(-3) === 'Condition' && !/Numeric|Date|Bool|Null/.test(names.at(-2) ?? '');
  return isText && String(value) !== source ? source : value;
}
