#!/usr/bin/env node
// A script, not a module: Node 20 has started its file threads by the first line of a module.
'use strict';
const { access, existsSync, readdirSync } = require('node:fs');
const { availableParallelism } = require('node:os');
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');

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

// A node must outlast several drives that hang, and each keeps its share of these threads: see
// `src/common/file-threads.ts`.
if (process.env.UV_THREADPOOL_SIZE === undefined) {
  const ofNode = availableParallelism() > 4 ? '320' : '160';
  const threads = ['start', 'server', 'minio'].includes(process.argv[2]) ? ofNode : '32';
  startFileThreads(threads);
}

const program = join(__dirname, '../dist/cli/run.js');
if (existsSync(program)) {
  void import(pathToFileURL(program).href);
} else {
  console.error('kontiki-objectstore: it is not built yet: run `npm run build` first');
  process.exitCode = 1;
}
