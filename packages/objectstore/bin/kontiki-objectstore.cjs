#!/usr/bin/env node
// A script, not a module: Node 20 has started its file threads by the first line of a module.
'use strict';
const { access, existsSync, readdirSync } = require('node:fs');
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');
const { poolSizeFor } = require('./pool-size.cjs');

/** The number of this process's threads; undefined where the system does not show them. */
function threadCount() {
  return existsSync('/proc/self/task') ? readdirSync('/proc/self/task').length : undefined;
}

/** Sizes the pool, unless a preloaded module has started it. `fileThreadCount` reads the result. */
function startFileThreads(size) {
  const before = threadCount();
  process.env.UV_THREADPOOL_SIZE = size;
  // The first call starts them all. Programs that this one starts are to have as many as before.
  access(__filename, () => undefined);
  delete process.env.UV_THREADPOOL_SIZE;
  const options = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ');
  const isSized =
    before === undefined
      ? !/--(import|(experimental-)?loader)\b/.test(options)
      : threadCount() - before > Number(size) / 2;
  const key = isSized ? 'kontiki.fileThreads' : 'kontiki.fileThreadsWanted';
  require('node:worker_threads').setEnvironmentData(key, size);
}

const { size, refusal } = poolSizeFor(process.argv.slice(2), process.env);
const program = join(__dirname, '../dist/cli/run.js');
if (refusal === undefined && existsSync(program)) {
  if (process.env.UV_THREADPOOL_SIZE === undefined) startFileThreads(`${size}`);
  void import(pathToFileURL(program).href);
} else {
  console.error(
    `kontiki-objectstore: ${refusal ?? 'it is not built yet: run `npm run build` first'}`,
  );
  process.exitCode = 1;
}
