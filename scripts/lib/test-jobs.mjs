/** Divides test files among processes, and decides which of those run at the same time. */
import { isUnit, sharesProcess, startsServers } from './test-suites.mjs';

/** Starting Node, loading the library and compiling its hot code costs more than most files do. */
const UNIT_FILES_PER_PROCESS = 40;
const OTHER_FILES_PER_PROCESS = 20;
/** A small selection is spread over this many processes. */
const LEAST_PROCESSES = 4;

function batchesOf(paths, most) {
  const size = Math.min(most, Math.ceil(paths.length / LEAST_PROCESSES));
  const batches = [];
  for (let start = 0; start < paths.length; start += size) {
    batches.push(paths.slice(start, start + size));
  }
  return batches;
}

/** A job is the list of files that one process runs. The jobs are the same on every machine. */
export function planJobs(paths) {
  const shared = paths.filter(sharesProcess);
  const others = shared.filter((path) => !isUnit(path));
  const computing = batchesOf(shared.filter(isUnit), UNIT_FILES_PER_PROCESS);
  const waiting = batchesOf(others, OTHER_FILES_PER_PROCESS);
  // Unit tests use the cores while clusters wait, and being short they come last.
  const mixed = waiting.flatMap((batch, index) => [batch, ...computing.slice(index, index + 1)]);
  const alone = paths.filter((path) => !sharesProcess(path)).map((path) => [path]);
  return [...alone, ...mixed, ...computing.slice(waiting.length)];
}

/**
 * Runs `atOnce` jobs at a time. Server processes get two cores for each file, because their timers
 * would starve with less. That makes them the longest queue, so they begin first.
 */
export async function runJobs(jobs, { cores, atOnce }, run) {
  const withServers = jobs.filter((job) => job.some(startsServers)).values();
  const others = jobs.filter((job) => !job.some(startsServers)).values();
  const serverLanes = Math.max(1, Math.floor(cores / 2));
  const lanes = Array.from({ length: atOnce }, async (_, lane) => {
    if (lane < serverLanes) for (const job of withServers) await run(job);
    for (const job of others) await run(job);
  });
  await Promise.all(lanes);
}
