#!/usr/bin/env node
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';

/** The library is an optional peer, so that npm never asks a registry for its name. */
function hasLibrary() {
  try {
    createRequire(import.meta.url).resolve('kontiki/package.json');
    return true;
  } catch (error) {
    if (error.code !== 'MODULE_NOT_FOUND') throw error;
    return false;
  }
}

const program = new URL('../dist/cli/run.js', import.meta.url);
if (!hasLibrary()) {
  console.error('kontiki-console: the package kontiki is missing: install its tarball too');
  process.exitCode = 1;
} else if (existsSync(program)) {
  await import(program.href);
} else {
  console.error('kontiki-console: it is not built yet: run `npm run build` first');
  process.exitCode = 1;
}
