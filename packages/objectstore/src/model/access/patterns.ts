/** The wildcards and variables of policies. */
import { isConditionKey, type RequestValues } from './condition-keys.js';
import { malformedPolicy, shown } from './policy-errors.js';

const ANY_TEXT = 0;
const ANY_CHARACTER = 1;

/** A string stands for one character. */
type Token = string | typeof ANY_TEXT | typeof ANY_CHARACTER;
type Variable = { readonly key: string; readonly fallback: string | undefined };
export type Pattern = readonly (Token | Variable)[];

const VARIABLE = /^\s*([^,]+?)\s*(?:,\s*'([^']*)'\s*)?$/;

export interface PatternSyntax {
  readonly hasWildcards: boolean;
  readonly hasVariables: boolean;
}

export function parsePattern(text: string, syntax: PatternSyntax): Pattern {
  const tokenOf = (one: string): Token => {
    if (syntax.hasWildcards && one === '*') return ANY_TEXT;
    return syntax.hasWildcards && one === '?' ? ANY_CHARACTER : one;
  };
  return text.split(/\$\{([^}]*)\}/).flatMap((fragment, index): Pattern => {
    if (index % 2 === 0) return [...fragment].map(tokenOf);
    if (!syntax.hasVariables) {
      throw malformedPolicy(`${shown(text)} has a variable, which needs "Version": "2012-10-17"`);
    }
    if (/^[*?$]$/.test(fragment)) return [fragment];
    const [, key = '', fallback] = VARIABLE.exec(fragment) ?? [];
    if (isConditionKey(key)) return [{ key, fallback }];
    throw malformedPolicy(`this store does not know the variable ${shown(fragment)}`);
  });
}

export function isFixed(pattern: Pattern): boolean {
  return pattern.every((token) => typeof token === 'string');
}

/** The same pattern, with any text in the place of each variable. */
export function widened(pattern: Pattern): Pattern {
  return pattern.map((token) => (typeof token === 'object' ? ANY_TEXT : token));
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
  const tokens: Token[] = [];
  for (const token of pattern) {
    if (typeof token !== 'object') {
      tokens.push(token);
      continue;
    }
    const [value = token.fallback, another] = values?.(token.key) ?? [];
    if (value === undefined || another !== undefined) return false;
    for (const one of value) tokens.push(one);
  }
  if (!ignoresCase) return fits(tokens, [...text]);
  const lower = <T extends Token>(one: T) => (typeof one === 'string' ? one.toLowerCase() : one);
  return fits(tokens.map(lower), [...text].map(lower));
}

/** It goes back only to the latest wildcard, so no pattern takes exponential time. */
function fits(tokens: readonly Token[], characters: readonly string[]): boolean {
  let at = 0;
  let position = 0;
  let wildcard = -1;
  let resumed = 0;
  while (position < characters.length) {
    const token = tokens[at];
    if (token === ANY_TEXT) {
      [wildcard, resumed] = [at++, position];
    } else if (token === ANY_CHARACTER || token === characters[position]) {
      at++;
      position++;
    } else if (wildcard < 0) {
      return false;
    } else {
      [at, position] = [wildcard + 1, ++resumed];
    }
  }
  return tokens.slice(at).every((token) => token === ANY_TEXT);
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
