/** The wildcards and variables of policies. */
import { parseKey, type RequestValues } from './condition-keys.js';
import { malformedPolicy, shown } from './policy-errors.js';

const ANY_TEXT = 0;
const ANY_CHARACTER = 1;
/** A comparison costs about as much as this many characters before it reads any. */
const MATCH_STEPS = 16;

/** A string stands for one character. */
type Token = string | typeof ANY_TEXT | typeof ANY_CHARACTER;
type Variable = { readonly key: string; readonly fallback: string | undefined };
export type Pattern = readonly (Token | Variable)[];

const VARIABLE = /^([^,]+)(?:,\s*'([^']*)'\s*)?$/;

export interface PatternSyntax {
  readonly hasWildcards: boolean;
  readonly hasVariables: boolean;
}

export function parsePattern(text: string, syntax: PatternSyntax): Pattern {
  const tokenOf = (one: string): Token => {
    if (syntax.hasWildcards && one === '*') return ANY_TEXT;
    return syntax.hasWildcards && one === '?' ? ANY_CHARACTER : one;
  };
  // Each `${` after the last brace would be searched to the end of the text.
  const end = text.lastIndexOf('}') + 1;
  const fragments = text.slice(0, end).split(/\$\{([^}]*)\}/);
  fragments.push(fragments.pop() + text.slice(end));
  return fragments.flatMap((fragment, index): Pattern => {
    if (index % 2 === 0) return [...fragment].map(tokenOf);
    if (!syntax.hasVariables) {
      throw malformedPolicy(`${shown(text)} has a variable, which needs "Version": "2012-10-17"`);
    }
    if (/^[*?$]$/.test(fragment)) return [fragment];
    const [, key = '', fallback] = VARIABLE.exec(fragment) ?? [];
    if (parseKey(key.trim())) return [{ key: key.trim(), fallback }];
    throw malformedPolicy(`this store does not know the variable ${shown(fragment)}`);
  });
}

/** For a message. */
export function textOf(pattern: Pattern): string {
  const shownToken = (token: Token | Variable): string => {
    if (typeof token === 'object') return `\${${token.key}}`;
    return token === ANY_TEXT ? '*' : token === ANY_CHARACTER ? '?' : token;
  };
  return pattern.map(shownToken).join('');
}

/** The text that all matches begin with. `isWhole` says that nothing else can follow it. */
export function fixedStartOf(
  pattern: Pattern,
  values: RequestValues,
): { readonly text: string; readonly isWhole: boolean } {
  let text = '';
  for (const token of pattern) {
    const part = typeof token === 'object' ? (values(token.key)?.[0] ?? token.fallback) : token;
    if (typeof part !== 'string') return { text, isWhole: false };
    text += part;
  }
  return { text, isWhole: true };
}

export function isFixed(pattern: Pattern): boolean {
  return pattern.every((token) => typeof token === 'string');
}

/** The same pattern, with any text in the place of each variable. */
export function widened(pattern: Pattern): Pattern {
  return pattern.map((token) => (typeof token === 'object' ? ANY_TEXT : token));
}

/** Whether the pattern has a variable for a claim that is unknown. */
export function readsUnknown(pattern: Pattern, { isUnknown }: RequestValues): boolean {
  return !!isUnknown && pattern.some((token) => typeof token === 'object' && isUnknown(token.key));
}

/**
 * Like `matches`, but for a pattern that may read an unknown claim. If `isFitDenying`, so that a
 * fit takes rights away, such a claim counts as whatever would fit. Otherwise it fits nothing.
 */
export function matchesWarily(
  pattern: Pattern,
  text: string,
  values: RequestValues,
  isFitDenying: boolean,
): boolean {
  if (!readsUnknown(pattern, values)) return matches(pattern, text, values);
  const open = pattern.map((token) => (readsUnknown([token], values) ? ANY_TEXT : token));
  return isFitDenying && matches(open, text, values);
}

/**
 * What a variable holds is never a wildcard. A pattern with a variable that is unset fits nothing.
 */
export function matches(
  pattern: Pattern,
  text: string,
  values?: RequestValues,
  ignoresCase = false,
): boolean {
  values?.spend?.(MATCH_STEPS + pattern.length);
  const tokens: Token[] = [];
  for (const token of pattern) {
    if (typeof token !== 'object') {
      tokens.push(token);
      continue;
    }
    const [value = token.fallback, another] = values?.(token.key) ?? [];
    if (value === undefined || another !== undefined) return false;
    values?.spend?.(value.length);
    for (const one of value) tokens.push(one);
  }
  const characters = charactersOf(text, ignoresCase, values);
  if (!ignoresCase) return fits(tokens, characters, values);
  const lower = tokens.map((one) => (typeof one === 'string' ? one.toLowerCase() : one));
  return fits(lower, characters, values);
}

/** One text is compared with many patterns in a row, so the latest one stays split. */
let latest = { text: '', ignoresCase: false, characters: [] as readonly string[] };

function charactersOf(text: string, ignoresCase: boolean, values?: RequestValues) {
  // The cost counts also for the latest text, so that no decision depends on the one before it.
  values?.spend?.(text.length);
  if (latest.text !== text || latest.ignoresCase !== ignoresCase) {
    const characters = ignoresCase ? [...text].map((one) => one.toLowerCase()) : [...text];
    latest = { text, ignoresCase, characters };
  }
  return latest.characters;
}

/**
 * The tokens before the first `*` and after the last have fixed places. Each run between two `*`
 * takes the earliest place that is left, so no character of the text is read twice.
 */
function fits(tokens: readonly Token[], text: readonly string[], values?: RequestValues): boolean {
  const fitsAt = (from: number, to: number, position: number): boolean => {
    for (let at = from; at < to; at++) {
      if (tokens[at] !== ANY_CHARACTER && tokens[at] !== text[position + at - from]) return false;
    }
    return true;
  };
  const first = tokens.indexOf(ANY_TEXT);
  if (first < 0) return tokens.length === text.length && fitsAt(0, tokens.length, 0);
  const last = tokens.lastIndexOf(ANY_TEXT);
  const end = text.length - (tokens.length - last - 1);
  if (end < first || !fitsAt(0, first, 0) || !fitsAt(last + 1, tokens.length, end)) return false;
  let position: number | undefined = first;
  for (let at = first; at < last && position !== undefined; ) {
    const next = tokens.indexOf(ANY_TEXT, at + 1);
    if (next > at + 1) position = findRun(tokens.slice(at + 1, next), text, position, end, values);
    at = next;
  }
  return position !== undefined;
}

/**
 * Where the first occurrence of a run without `*` ends. This is the Shift-And algorithm: bit `n` of
 * the state says that the first `n + 1` tokens fit the characters that were just read.
 */
function findRun(
  run: readonly Token[],
  text: readonly string[],
  from: number,
  end: number,
  values?: RequestValues,
): number | undefined {
  if (run.length > end - from) return undefined;
  const words = Math.ceil(run.length / 32);
  values?.spend?.(MATCH_STEPS + run.length * (words + MATCH_STEPS));
  const masks = new Map<Token | undefined, number[]>();
  for (const [at, token] of run.entries()) {
    const mask = masks.get(token) ?? new Array<number>(words).fill(0);
    mask[at >> 5] = (mask[at >> 5] ?? 0) | (1 << at);
    masks.set(token, mask);
  }
  const state = new Array<number>(words).fill(0);
  const any = masks.get(ANY_CHARACTER) ?? [...state];
  const lastBit = 1 << (run.length - 1);
  let position = from;
  let isFound = false;
  while (position < end && !isFound) {
    const mask = masks.get(text[position++]) ?? any;
    for (let word = 0, carry = 1; word < words; word++) {
      const before = state[word] ?? 0;
      state[word] = ((before << 1) | carry) & ((mask[word] ?? 0) | (any[word] ?? 0));
      carry = before >>> 31;
    }
    isFound = ((state[words - 1] ?? 0) & lastBit) !== 0;
  }
  values?.spend?.((position - from) * (words + 2));
  return isFound ? position : undefined;
}

/** Whether the pattern fits some text that begins with `prefix`. */
export function mayBeginWith(pattern: Pattern, prefix: string): boolean {
  for (const [at, one] of [...prefix].entries()) {
    const token = pattern[at];
    if (token === ANY_TEXT || typeof token === 'object') return true;
    if (token !== ANY_CHARACTER && token !== one) return false;
  }
  return true;
}
