import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { machineLine } from '../machine.js';
import { keepAwake } from './awake.js';
import { buildRivals } from './build.js';
import { requireDisk } from './disk.js';
import { type CompareOptions, parseCompareOptions } from './options.js';
import { pinProcessors } from './pin.js';
import { planTurns, type Turn } from './plan.js';
import { killPrograms } from './program.js';
import { untilQuiet } from './quiet.js';
import {
  type CompareResult,
  isCompareResult,
  type MeasuredTurn,
  printResult,
  saveResult,
} from './result.js';
import { continued, keptResults, measured, withoutMeasured } from './resume.js';
import { measureRowFloors } from './row-floors.js';
import { type Conditions, SCENARIOS } from './scenarios.js';
import { SYSTEMS } from './systems.js';

const MEMORY_DIRECTORY = '/dev/shm';
/** A turn that takes this many times what was expected hangs. */
const PATIENCE = 4;
const LEAST_PATIENCE_MS = 240_000;
const CLEAN_UP_MS = 30_000;
/** A turn may go on for so long when the time is over; it is ended then. */
const OVERTIME_MS = 60_000;

function step(text: string): void {
  console.log(`compare: ${text}`);
}

/**
 * Rejects when something takes too long. Its programs are ended first: without them it should come
 * to an end by itself, and clean up.
 */
export async function withPatience<T>(
  action: Promise<T>,
  patienceMs: number,
  endPrograms: () => void,
): Promise<T> {
  const timers: NodeJS.Timeout[] = [];
  const late = new Promise<never>((_resolve, reject) => {
    const giveUp = () => reject(new Error('it took too long and was given up'));
    timers.push(setTimeout(endPrograms, patienceMs));
    timers.push(setTimeout(giveUp, patienceMs + Math.min(patienceMs, CLEAN_UP_MS)));
  });
  try {
    return await Promise.race([action, late]);
  } finally {
    for (const timer of timers) clearTimeout(timer);
  }
}

/** Carries out a turn. What fails is noted, and the run goes on. */
async function take(turn: Turn, conditions: Conditions, patienceMs: number): Promise<MeasuredTurn> {
  const { scenario, system, round } = turn;
  const done = { scenario: scenario.name, system, round };
  const start = performance.now();
  const measure = async () => {
    const floors = await measureRowFloors(conditions.disk);
    const figures = await scenario.measure(SYSTEMS[system], conditions);
    return { floors, figures };
  };
  try {
    const { floors, figures } = await withPatience(measure(), patienceMs, killPrograms);
    return { ...done, seconds: (performance.now() - start) / 1_000, floors, figures };
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    step(`${system}, ${scenario.name}: ${message}`);
    return { ...done, seconds: (performance.now() - start) / 1_000, error: message };
  }
}

/** How long a turn is expected to take, in seconds: what it took before, if it did. */
function expectedSeconds({ scenario, system }: Turn, { turns, scale }: CompareResult): number {
  const before = turns.find((one) => one.scenario === scenario.name && one.system === system);
  return before?.seconds ?? (scenario.estimateSeconds[system] ?? 60) * Math.max(0.4, scale);
}

/** Takes all turns for which there is time. Those that are left out are noted. */
async function takeAll(
  turns: readonly Turn[],
  options: CompareOptions & { readonly disk: string },
  result: CompareResult,
  startMs: number,
): Promise<void> {
  const conditions: Conditions = {
    disk: options.disk,
    memory: options.memory ?? (existsSync(MEMORY_DIRECTORY) ? MEMORY_DIRECTORY : tmpdir()),
    scale: options.scale,
  };
  const endMs = startMs + options.minutes * 60_000;
  for (const [i, turn] of turns.entries()) {
    const { scenario, system, round } = turn;
    const expectedMs = expectedSeconds(turn, result) * 1_000;
    const leftMs = endMs - performance.now();
    if (expectedMs > leftMs) {
      result.leftOut.push({ scenario: scenario.name, system, round });
      continue;
    }
    const minutes = ((performance.now() - startMs) / 60_000).toFixed(1);
    step(`${i + 1} of ${turns.length}, ${minutes} min: ${system}, ${scenario.name}`);
    const patienceMs = Math.max(LEAST_PATIENCE_MS, expectedMs * PATIENCE);
    const limitMs = Math.min(patienceMs, leftMs + OVERTIME_MS);
    result.turns.push(await take(turn, conditions, limitMs));
    saveResult(result);
  }
}

/** Goes on with the run that has measured most of those that this one belongs to. */
function resumed(now: CompareResult): CompareResult {
  const [earlier] = keptResults(isCompareResult, now).sort((a, b) => measured(b) - measured(a));
  if (earlier === undefined) {
    step('there is no run of this code on this machine to go on with: a new one begins');
    return now;
  }
  const result = continued(earlier, now);
  step(`going on with the run of ${earlier.machine.date}: it has ${result.turns.length} turns`);
  return result;
}

/** Measures all rows, prints them, and keeps them in a file. False when a row lacks a figure. */
export async function compare(args: readonly string[]): Promise<boolean> {
  const options = parseCompareOptions(args);
  const disk = options.disk ?? tmpdir();
  requireDisk(disk);
  const startMs = performance.now();
  const load = await untilQuiet(options.scale); // building is work, too
  const missing = buildRivals([...new Set(options.rows.map(({ rival }) => rival))]);
  step(`on ${pinProcessors()}`);
  using awake = keepAwake();
  const begun: CompareResult = {
    machine: machineLine(),
    loadBefore: load,
    isAwake: awake.pids.length > 0,
    scale: options.scale,
    rows: options.rows,
    limits: options.limits,
    systems: Object.fromEntries(Object.values(SYSTEMS).map(({ name, title }) => [name, title])),
    conditions: Object.fromEntries(SCENARIOS.map(({ name, conditions }) => [name, conditions])),
    missing: Object.fromEntries(missing),
    leftOut: [],
    turns: [],
  };
  const result = options.resume ? resumed(begun) : begun;
  const needs = [...options.rows, ...options.limits];
  const turns = planTurns(SCENARIOS, needs, options.turns, (name) => !missing.has(name));
  await takeAll(withoutMeasured(turns, result.turns), { ...options, disk }, result, startMs);
  return printResult(result);
}
