#!/usr/bin/env node
// A script, not a module: Node 20 has started its file threads by the first line of a module.
'use strict';
const { access, existsSync } = require('node:fs');
const { availableParallelism } = require('node:os');
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');

// A node must outlast several drives that hang, and each keeps its share of these threads: see
// `src/common/file-threads.ts`.
if (process.env.UV_THREADPOOL_SIZE === undefined) {
  const ofNode = availableParallelism() > 4 ? '320' : '160';
  const threads = ['start', 'server', 'minio'].includes(process.argv[2]) ? ofNode : '32';
  process.env.UV_THREADPOOL_SIZE = threads;
  access(__filename, () => undefined);
  delete process.env.UV_THREADPOOL_SIZE;
  require('node:worker_threads').setEnvironmentData('kontiki.fileThreads', threads);
}

const program = join(__dirname, '../dist/cli/run.js');
if (existsSync(program)) {
  void import(pathToFileURL(program).href);
} else {
  console.error('kontiki-objectstore: it is not built yet: run `npm run build` first');
  process.exitCode = 1;
}
