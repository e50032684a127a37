import { readFileSync } from 'node:fs';
import { systemCodeOf } from './vfs/errors.js';

let known: { readonly max: number | undefined } | undefined;

/**
 * The limit on open files and connections of this process; undefined if it cannot be determined.
 * Looked up once.
 */
export function openFilesMax(): number | undefined {
  known ??= { max: readOpenFilesMax() };
  return known.max;
}

function readOpenFilesMax(): number | undefined {
  try {
    const limits = readFileSync('/proc/self/limits', 'utf8');
    const [, max] = /^Max open files\s+(\d+)/m.exec(limits) ?? [];
    return max === undefined ? undefined : Number(max);
  } catch (error) {
    // Only Linux has this file.
    if (systemCodeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}
