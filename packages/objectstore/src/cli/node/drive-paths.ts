/** The drives on MinIO's command line, and its setting for their parity. */
import { existsSync } from 'node:fs';
import { badArgument } from 'kontiki/cli';
import { MAX_PARITY_PIECES, type Redundancy } from '../../model/redundancy.js';
import { policyForDrives } from '../../node/config/default-policy.js';

const MAX_DRIVES = 256;
const RANGE = /\{(\d+)\.\.\.(\d+)\}/;

/** Expands each `{1...4}`. A first number with leading zeros gives all numbers its width. */
export function expandDrives(patterns: readonly string[]): string[] {
  const paths = [...patterns];
  for (let n = 0; n < paths.length; ) {
    const path = paths[n] as string;
    const [range, first = '', last = ''] = RANGE.exec(path) ?? [];
    if (range === undefined) {
      if (/\{\w*\.\.|\.\.\w*\}/.test(path)) throw badArgument(`${path}: write a range as {1...4}`);
      n++;
      continue;
    }
    const length = Number(last) - Number(first) + 1;
    if (length < 1) throw badArgument(`${path}: the range ${range} runs backwards`);
    if (paths.length + length - 1 > MAX_DRIVES) {
      throw badArgument(`${path}: a node has at most ${MAX_DRIVES} drives`);
    }
    const nameOf = (_: unknown, at: number): string =>
      path.replace(range, `${Number(first) + at}`.padStart(first.length, '0'));
    paths.splice(n, 1, ...Array.from({ length }, nameOf));
  }
  return paths;
}

/**
 * For `--disk`. A directory that has a range in its name, as earlier releases made it, is meant.
 */
export function repeatedDisks(text: string, earlier: readonly string[] = []): string[] {
  return [...earlier, ...(RANGE.test(text) && !existsSync(text) ? expandDrives([text]) : [text])];
}

/** The policy that `MINIO_STORAGE_CLASS_STANDARD` asks for. */
export function policyOfStorageClass(text: string, drives: number): Redundancy | undefined {
  const parity = Number(/^EC:(\d+)$/.exec(text.trim())?.[1] ?? Number.NaN);
  const most = Math.min(MAX_PARITY_PIECES, drives >> 1);
  if (parity <= most) return policyForDrives(drives, parity);
  const what = `MINIO_STORAGE_CLASS_STANDARD is ${JSON.stringify(text.slice(0, 40))}`;
  throw badArgument(`${what}: with ${drives} drives, give EC:0 to EC:${most}`);
}
