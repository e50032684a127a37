import { messageOf } from '../errors.js';
import { malformedPolicy, shown } from './policy-errors.js';

const MAX_DEPTH = 16;

/**
 * Of two members with one name, `JSON.parse` keeps the last, and a lost condition would allow more.
 */
export function parsePolicyJson(text: string): unknown {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw malformedPolicy(`it is not JSON (${messageOf(error)})`);
  }
  const open: Set<string>[] = [];
  for (const [token, name, colon] of text.matchAll(/("(?:[^"\\]|\\.)*")\s*(:)?|[{}[\]]/g)) {
    if (token === '{' || token === '[') open.push(new Set());
    else if (name === undefined) open.pop();
    if (open.length > MAX_DEPTH) throw malformedPolicy(`it has more than ${MAX_DEPTH} levels`);
    if (name === undefined || colon === undefined) continue;
    const member: string = JSON.parse(name);
    if (open.at(-1)?.has(member)) {
      throw malformedPolicy(`an object has ${shown(member)} twice. Merge the two`);
    }
    open.at(-1)?.add(member);
  }
  return value;
}
