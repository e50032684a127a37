#!/usr/bin/env node
// Node 20 starts its threads for files before the first line of a module: only a script is in time.
'use strict';
const { access, existsSync, readdirSync, readFileSync, writeSync } = require('node:fs');
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');

/**
 * Threads that call the file system; Node has 4. Syncs of several groups that are under way at once
 * share a flush of their disk, and one disk that hangs leaves threads for the others.
 */
const FILE_THREADS = '32';

/** Prints the help as the build saved it, which spares loading any module. False if it cannot. */
function printSavedHelp() {
  try {
    writeSync(1, readFileSync(join(__dirname, '../dist/cli/help.txt')));
    return true;
  } catch {
    // The program then prints the help itself, or says what is wrong.
    return false;
  }
}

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

function startProgram() {
  if (process.env.UV_THREADPOOL_SIZE === undefined) startFileThreads(FILE_THREADS);
  const program = join(__dirname, '../dist/cli/run.js');
  if (existsSync(program)) {
    void import(pathToFileURL(program).href);
  } else {
    // In a clone of the repository.
    console.error('kontiki: it is not built yet: run `npm run build` first');
    process.exitCode = 1;
  }
}

const isHelp = process.argv.length === 3 && ['help', '--help', '-h'].includes(process.argv[2]);
if (!(isHelp && printSavedHelp())) startProgram();
