#!/usr/bin/env node
// A script, not a module: Node 20 has started its file threads by the first line of a module.
'use strict';
const { access, existsSync } = require('node:fs');
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');

// With Node's four threads, a few fsyncs or one hung disk would hold up all reads.
if (process.env.UV_THREADPOOL_SIZE === undefined) {
  process.env.UV_THREADPOOL_SIZE = '32';
  access(__filename, () => undefined);
  delete process.env.UV_THREADPOOL_SIZE;
}

const program = join(__dirname, '../dist/cli/run.js');
if (existsSync(program)) {
  void import(pathToFileURL(program).href);
} else {
  console.error('kontiki-objectstore: it is not built yet: run `npm run build` first');
  process.exitCode = 1;
}
