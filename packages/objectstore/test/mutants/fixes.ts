/** Each of these takes out one rule of the store. */
import { type Mutant, readSource } from './mutant.js';

/** `from` is an expression that occurs exactly once in the source. */
type Row = readonly [title: string, source: string, from: string, to: string];

const ROWS: readonly Row[] = [
  [
    'a datanode serves bytes that fail their checksums',
    'datanode/open-block.ts',
    'count === data.length && matchesChunk(chunk, data)',
    'count === data.length',
  ],
  [
    'a read accepts another block with the same id',
    'datanode/read-requests.ts',
    'request.digest === digestOf(block.chunks)',
    'true',
  ],
];

export function fixMutants(): Mutant[] {
  return ROWS.map(([title, source, from, replacement]) => {
    const text = readSource(source);
    const start = text.indexOf(from);
    if (start < 0 || text.includes(from, start + 1)) {
      throw new Error(`${source} must contain this exactly once: ${from}`);
    }
    return { title: `rule ${title}`, source, start, end: start + from.length, replacement };
  });
}
