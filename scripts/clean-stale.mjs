/**
 * Deletes build output in `dist` whose source is gone, so that no test or module of a deleted file
 * survives.
 */
import { existsSync, readdirSync, rmdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

const COMPILED = /\.(js|js\.map|d\.ts|d\.ts\.map)$/;

/** True when a file of `src` yields `name` in `dist`. */
function hasSource(sourceFolder, name) {
  const stem = name.replace(COMPILED, '');
  return existsSync(join(sourceFolder, name)) || existsSync(join(sourceFolder, `${stem}.ts`));
}

/** Cleans a folder recursively, and returns the number of deleted files. */
function cleanFolder(sourceFolder, distFolder, kept) {
  let removed = 0;
  for (const entry of readdirSync(distFolder, { withFileTypes: true })) {
    const path = join(distFolder, entry.name);
    if (entry.isDirectory()) {
      removed += cleanFolder(join(sourceFolder, entry.name), path, kept);
    } else if (!kept.has(path) && !hasSource(sourceFolder, entry.name)) {
      rmSync(path);
      removed += 1;
    }
  }
  if (!existsSync(sourceFolder) && readdirSync(distFolder).length === 0) {
    rmdirSync(distFolder);
  }
  return removed;
}

/** Cleans an output folder of the package in `home`; the `generated` files in it stay. */
export function cleanStale(home, sourceFolder = 'src', outFolder = 'dist', generated = []) {
  const dist = join(home, outFolder);
  const kept = new Set(['.tsbuildinfo', ...generated].map((name) => join(dist, name)));
  return existsSync(dist) ? cleanFolder(join(home, sourceFolder), dist, kept) : 0;
}
