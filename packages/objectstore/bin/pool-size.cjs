// Decides how many file threads the command starts. It runs before any module is loaded.
'use strict';
const { readdirSync, readFileSync } = require('node:fs');
const { posix } = require('node:path');

/** Each drive that hangs keeps its share: see `src/common/file-threads.ts`. */
const THREADS_PER_DRIVE = 32;
const MOST_THREADS = 160;
const LEAST_THREADS = 4;
/** A higher limit of the user is not worth a look at all processes. */
const AMPLE_LIMIT = 4096;
const FLAG_WITHOUT_VALUE =
  /=|^--?(quiet|anonymous|json|(no-)?compat|log-compress|allow-anonymous-writes|master-key-lost)$/;

function textOf(path) {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    // The system has no such limit, or that process has ended.
    return '';
  }
}

/** The paths that a pattern such as `/data{1...4}` stands for. */
function countPaths(pattern) {
  const ranges = [...pattern.matchAll(/\{(\d+)\.\.\.(\d+)\}/g)];
  return ranges.reduce((count, [, first, last]) => count * Math.max(1, last - first + 1), 1);
}

/** An estimate from the command line. The node warns if its pool turns out to be too small. */
function countDrives(args, env) {
  const takesDrives = ['server', 'minio', 'import-minio'].includes(args[0]);
  const patterns = args.filter((word, n) => {
    const before = args[n - 1] ?? '-';
    if (before === '--disk' || word.startsWith('--disk=')) return true;
    const isValue = before.startsWith('-') && !FLAG_WITHOUT_VALUE.test(before);
    return takesDrives && !isValue && !word.startsWith('-') && word !== 'server';
  });
  if (takesDrives && patterns.length === 0) {
    // They may be in a file of variables.
    if (!env.MINIO_VOLUMES) return Number.POSITIVE_INFINITY;
    patterns.push(...env.MINIO_VOLUMES.trim().split(/\s+/));
  }
  return Math.max(
    1,
    patterns.reduce((sum, pattern) => sum + countPaths(pattern), 0),
  );
}

/** The limits on tasks of the process's control groups, in both versions. */
function* groupLimits(read) {
  for (const [, controller, own] of read('/proc/self/cgroup').matchAll(/^\d+:(pids|):(\/.*)$/gm)) {
    for (let group = posix.normalize(own); ; group = posix.dirname(group)) {
      const numberIn = (file) =>
        Number(read(posix.join('/sys/fs/cgroup', controller, group, file)));
      const most = numberIn('pids.max');
      if (most > 0)
        yield { name: 'TasksMax or --pids-limit', most, used: numberIn('pids.current') };
      if (group === '/') break;
    }
  }
}

/** It binds root too, if that becomes another user later. */
function* userLimit(read) {
  const most = Number(/^Max processes\s+(\d+)/m.exec(read('/proc/self/limits'))?.[1]);
  if (!(most < AMPLE_LIMIT)) return;
  const uid = process.getuid();
  let used = 0;
  for (const id of uid === 0 ? ['self'] : readdirSync('/proc').filter(Number)) {
    const status = read(`/proc/${id}/status`);
    if (status.includes(`\nUid:\t${uid}\t`))
      used += Number(/^Threads:\s+(\d+)/m.exec(status)?.[1] ?? 1);
  }
  yield { name: '`ulimit -u`', most, used };
}

/**
 * Returns `size`, or a `refusal`: Node aborts without a word if it cannot start a file thread.
 * Half of the tasks that are left stay free for other threads and programs.
 */
function poolSizeFor(args, env, read = textOf) {
  const limits = [...groupLimits(read), ...userLimit(read)];
  const [limit] = limits.sort((a, b) => a.most - a.used - (b.most - b.used));
  const free = limit === undefined ? Number.POSITIVE_INFINITY : limit.most - limit.used;
  const given = env.UV_THREADPOOL_SIZE;
  const wanted = Math.min(MOST_THREADS, THREADS_PER_DRIVE * countDrives(args, env));
  const size =
    given === undefined
      ? Math.max(LEAST_THREADS, Math.min(wanted, Math.floor(free / 2)))
      : Number(given) || 1;
  if (size < free) return { size };
  const what = `${size} file threads do not fit into the limit of ${limit.most} tasks`;
  const next = `Raise ${limit.name}${given === undefined ? '' : ', or lower UV_THREADPOOL_SIZE'}`;
  return { refusal: `${what}, of which ${limit.used} are in use. ${next}` };
}

module.exports = { poolSizeFor };
