import { nodeRuntime } from 'kontiki';
import type { Target } from '../targets/target.js';
import type { PointHeader, Row } from './contents.js';
import { Copy } from './copy.js';
import { pointNamed } from './names.js';

export const HISTORY = '0001-0123456789ab';
export const runtime = nodeRuntime();

export function memoryCopy() {
  const files = new Map<string, Buffer>();
  const target = {
    put: async (name, bytes) => void files.set(name, bytes),
    get: async (name, _signal, range) => files.get(name)?.subarray(range?.start, range?.end),
    async *list(folder, _signal, after = '') {
      const names = [...files.keys()].filter((name) => name.startsWith(folder) && name > after);
      yield names.map((name) => ({ name, size: 1 }));
    },
  } as Target;
  const access = { url: '/copy', key: Buffer.alloc(32, 1).toString('base64') };
  const connection = { target, access, runtime, signal: new AbortController().signal };
  return { files, connection, copy: new Copy(connection, 'abc') };
}

export const point = (number: number, parent: number, atMs = number * 10, history = HISTORY) =>
  pointNamed({ history, number, parent, atMs, writtenMs: atMs });
export const numbersOf = (points: readonly { number: number }[]) =>
  points.map(({ number }) => number);

export async function writePoint(
  copy: Copy,
  number: number,
  rows: Row[],
  more: Partial<PointHeader> = {},
) {
  const files = [];
  for (let at = 0; at < rows.length; at += 20_000) {
    const page = rows.slice(at, at + 20_000);
    files.push([`s/${number}-${at}`, page[0]![0], page.at(-1)![0]]);
    await copy.writeJson(`rows/s/${number}-${at}`, JSON.stringify(page), {});
  }
  const own = point(number, number - 1);
  await copy.writeJson(
    own.file,
    JSON.stringify({ version: 1, level: 5, tables: ['k/'], files, ...more }),
    {},
  );
  return own;
}
