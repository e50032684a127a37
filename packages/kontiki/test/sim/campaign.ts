import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { messageOf } from '#src/common/errors.js';
import { runInProcesses, seedsFrom } from './seed-worker.js';
import { printFailure, stopwatch } from './seeds.js';
import { addReport, describeTotals, noTotals, type Totals } from './totals.js';

export interface CampaignOptions {
  /** The JSON ledger file, created if it does not exist. */
  readonly path: string;
  readonly minutes: number;
  readonly steps: number;
  /** The first seed of a new file; an existing file records where to continue. */
  readonly from: number | undefined;
  /** The number of worker processes. */
  readonly workers: number;
  print(text: string): void;
}

/** The results for one version of the code. */
interface Chapter {
  readonly version: string;
  readonly steps: number;
  readonly firstSeed: number;
  nextSeed: number;
  cpuSeconds: number;
  wallSeconds: number;
  totals: Totals;
}

interface Ledger {
  readonly chapters: Chapter[];
}

const SAVE_SECONDS = 20;

/** Throws if the file is not a ledger. */
function load(path: string): Ledger {
  if (!existsSync(path)) return { chapters: [] };
  try {
    const ledger = JSON.parse(readFileSync(path, 'utf8')) as Ledger;
    for (const { nextSeed, cpuSeconds, wallSeconds, totals } of ledger.chapters) {
      const numbers = [nextSeed, cpuSeconds, wallSeconds, totals.runs, totals.events];
      if (!numbers.every(Number.isFinite)) throw new Error('numbers are missing');
    }
    return ledger;
  } catch (error) {
    throw new Error(`${path} is not a campaign file: ${messageOf(error)}`);
  }
}

/** The commit that this build came from, as far as it can be determined. */
function commit(): string {
  const cwd = dirname(fileURLToPath(import.meta.url));
  const { stdout, status } = spawnSync('git', ['rev-parse', '--short', 'HEAD'], { cwd });
  return status === 0 ? stdout.toString().trim() : 'unnamed';
}

/** Atomic: an interruption leaves the old file. */
function save(path: string, ledger: Ledger): void {
  writeFileSync(`${path}.tmp`, `${JSON.stringify(ledger, undefined, 2)}\n`);
  renameSync(`${path}.tmp`, path);
}

/**
 * Runs new seeds for the given minutes and records the totals in a file, by version (the commit, or
 * KONTIKI_VERSION) and number of steps. Returns true if none failed.
 */
export async function runCampaign(options: CampaignOptions): Promise<boolean> {
  const { path, minutes, steps, from, workers, print } = options;
  const ledger = load(path);
  const version = process.env['KONTIKI_VERSION'] ?? commit();
  const { chapters } = ledger;
  if (from !== undefined && chapters.length > 0) {
    throw new Error(`--from ${from}: ${path} already records the next seed`);
  }
  const nextSeed =
    chapters.length === 0 ? (from ?? 1) : Math.max(...chapters.map((chapter) => chapter.nextSeed));
  let chapter = chapters.find((one) => one.version === version && one.steps === steps);
  if (chapter === undefined) {
    const times = { cpuSeconds: 0, wallSeconds: 0 };
    chapter = { version, steps, firstSeed: nextSeed, nextSeed, ...times, totals: noTotals() };
    chapters.push(chapter);
  }
  const current = chapter;
  // An older file may lack some of the sums.
  current.totals = { ...noTotals(), ...current.totals };
  // Find out now whether the file is writable, not after the first runs.
  save(path, ledger);
  const { runs } = current.totals;
  print(
    `${path}: ${runs === 0 ? 'begins' : `goes on after ${runs} runs`} at seed ${current.nextSeed}`,
  );
  const before = current.wallSeconds;
  const wallSeconds = stopwatch();
  let savedAt = 0;
  await runInProcesses({
    seeds: seedsFrom(current.nextSeed, () => wallSeconds() < 60 * minutes),
    ...{ steps, workers },
    onReport: (report) => {
      addReport(current.totals, report);
      printFailure(report, options);
      current.nextSeed = report.seed + 1;
      current.cpuSeconds += report.cpuSeconds;
      current.wallSeconds = before + wallSeconds();
      if (wallSeconds() - savedAt < SAVE_SECONDS) return;
      savedAt = wallSeconds();
      save(path, ledger);
    },
  });
  save(path, ledger);
  print(describeTotals(chapter.totals, chapter.cpuSeconds, chapter.wallSeconds));
  return chapter.totals.failed.length === 0;
}
