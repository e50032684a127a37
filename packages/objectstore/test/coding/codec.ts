/** `npm run bench -- codec`: the CPU time of the Reed-Solomon codec. */
import { randomBytes } from 'node:crypto';
import { type Code, computePieces } from '#src/model/codec/reed-solomon.js';

const CODES: readonly Code[] = [
  { k: 2, m: 1 },
  { k: 3, m: 1 },
  { k: 2, m: 2 },
  { k: 3, m: 2 },
  { k: 6, m: 3 },
  { k: 10, m: 4 },
];
const PIECE_BYTES = 1 << 20;
const ROUNDS = 5;

const range = (count: number, first = 0) => Array.from({ length: count }, (_, i) => first + i);
/** Each round reads all of these once, so that they do not stay in the processor's cache. */
const pieces = range(120).map(() => randomBytes(PIECE_BYTES));

/** The median CPU seconds for each GB read, from the k pieces that start with number `first`. */
function measure(code: Code, first: number, wanted: number[], reuse: boolean): number {
  const into = reuse ? wanted.map(() => Buffer.alloc(PIECE_BYTES)) : undefined;
  const rounds = range(ROUNDS).map(() => {
    const before = process.cpuUsage();
    for (let at = 0; at < pieces.length; at += code.k) {
      const known = new Map(range(code.k).map((j) => [first + j, pieces[at + j]!]));
      computePieces(code, known, wanted, PIECE_BYTES, into);
    }
    const { user, system } = process.cpuUsage(before);
    return ((user + system) * 1000) / (pieces.length * PIECE_BYTES);
  });
  return rounds.sort((a, b) => a - b)[ROUNDS >> 1]!;
}

const print = (cells: string[]) => console.log(cells.map((cell) => cell.padStart(21)).join(''));

console.log(`CPU seconds per GB of data, with pieces of 1 MiB, on Node ${process.version}`);
print(['code', 'encode', 'encode, new buffers', 'rebuild one piece']);
for (const code of CODES) {
  const parity = range(code.m, code.k);
  const figures = [
    measure(code, 0, parity, true),
    measure(code, 0, parity, false),
    measure(code, 1, [0], true),
  ];
  print([`rs-${code.k}-${code.m}`, ...figures.map((figure) => figure.toFixed(2))]);
}
