/**
 * Shows a process, and every Node process below it, the machine that users have: eight idle cores
 * and 16 GiB, whatever the real one has. Load it with `node --require`. A node of the object store
 * then takes the defaults of that machine. Its gateway threads would start only under a lasting
 * load, which few tests make, so two of them run from the start.
 *
 *   KONTIKI_TEST_CORES        another number of cores, for a test about a small machine
 *   KONTIKI_TEST_S3_THREADS   another number of threads at the start; with 0 they start on demand
 *
 * The tests of the image mount this file alone, so it requires no other file of the repository.
 */
const fs = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');
const os = require('node:os');
const { basename, join } = require('node:path');
const { isMainThread } = require('node:worker_threads');

const MEMORY_BYTES = 16 * 1024 ** 3;
const CONTROL_GROUP_LIMIT = /^\/sys\/fs\/cgroup\/.*\.(max|high|cfs_quota_us|limit_in_bytes|stat)$/;
const { env } = process;
const cores = Number(env.KONTIKI_TEST_CORES ?? 8);

function replaceMachine() {
  const idleCore = () => {
    const times = { user: 0, nice: 0, sys: 0, irq: 0, idle: Math.round(os.uptime() * 1000) };
    return { model: 'a core of the tests', speed: 0, times };
  };
  os.availableParallelism = () => cores;
  os.cpus = () => Array.from({ length: cores }, idleCore);
  os.totalmem = () => MEMORY_BYTES;
  const { readFileSync } = fs;
  const statLine = (name, count) => `${name} 0 0 0 ${count * idleCore().times.idle} 0 0 0 0 0 0\n`;
  fs.readFileSync = (path, options) => {
    if (path === '/proc/stat') {
      const each = Array.from({ length: cores }, (_, core) => statLine(`cpu${core}`, 1));
      return statLine('cpu ', cores) + each.join('');
    }
    return typeof path === 'string' && CONTROL_GROUP_LIMIT.test(path)
      ? ''
      : readFileSync(path, options);
  };
  syncBuiltinESMExports();
}

/** This changes the default of the setting, because the command `server` has no flag for it. */
function startThreadsWithNode() {
  const [, program = '', command, ...flags] = process.argv;
  if (!basename(program).startsWith('kontiki-objectstore')) return;
  if (!['start', 'server', 'minio'].includes(command)) return;
  if (flags.some((flag) => flag.includes('s3.threads='))) return;
  // The tests of upgrades also start releases that have no threads.
  const dist = join(fs.realpathSync(program), '../../dist');
  if (!fs.existsSync(join(dist, 'node/gateway'))) return;
  const { DEFAULT_S3_SETTINGS } = require(join(dist, 's3/settings.js'));
  DEFAULT_S3_SETTINGS.minThreads = Number(env.KONTIKI_TEST_S3_THREADS ?? (cores > 2 ? 2 : 0));
}

replaceMachine();
if (isMainThread) startThreadsWithNode();
if (!env.NODE_OPTIONS?.includes(basename(__filename))) {
  env.NODE_OPTIONS = `${env.NODE_OPTIONS ?? ''} --require ${JSON.stringify(__filename)}`.trim();
}
