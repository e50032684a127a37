/** Makes compiled code smaller, and no less readable. Every process holds that code in memory. */
import { decode, encode } from '@jridgewell/sourcemap-codec';
import { transform } from 'esbuild';

const INNER_COMMENT = /^ +(?:\/\*\*(?:[^*]|\*(?!\/))*\*\/|\/\/ .*)$/gm;
const INDENTATION = /^(?: {2})+/gm;

async function meanTheSame(...texts) {
  const [before, after] = await Promise.all(
    texts.map((text) => transform(text, { minifyWhitespace: true })),
  );
  return before.code === after.code;
}

/** The source map for `code` once tabs have replaced its pairs of spaces. */
function mapWithTabs(map, code) {
  const { mappings, ...rest } = JSON.parse(map);
  const lines = code.split('\n');
  const shifted = decode(mappings).map((segments, line) => {
    const saved = (lines[line]?.match(INDENTATION)?.[0].length ?? 0) / 2;
    return segments.map(([column, ...origin]) => [Math.max(0, column - saved), ...origin]);
  });
  return JSON.stringify({ ...rest, mappings: encode(shifted) });
}

/**
 * Empties the lines of the comments that esbuild keeps inside classes and objects, and indents with
 * tabs. A step is left out if it would change a template string.
 */
export async function shrink({ code, map }) {
  const plain = code.replace(INNER_COMMENT, (comment) => comment.replace(/[^\n]/g, ''));
  const tabbed = plain.replace(INDENTATION, (spaces) => '\t'.repeat(spaces.length / 2));
  if (await meanTheSame(code, tabbed)) return { code: tabbed, map: mapWithTabs(map, plain) };
  return { code: (await meanTheSame(code, plain)) ? plain : code, map };
}
