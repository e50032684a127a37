/**
 * Runs the scripts of this folder. A line is a command of `Driver.java`, in which `ofs:` stands for
 * the file system, `USER` for the user's name, and `file:N` for a local file of N letters.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Driver, Result } from '../driver.js';
import { SERVICE_ID } from '../launcher.js';

export const SCRIPTS = ['namespace', 'snapshots', 'writers'] as const;
export type Script = (typeof SCRIPTS)[number];

export const CLIENT_PROPERTIES = {
  'ozone.client.hbase.enhancements.allowed': true,
  'ozone.fs.hsync.enabled': true,
};

export interface Step extends Result {
  /** The command, and from its second use in the script on also its number, as in `close (2)`. */
  readonly name: string;
}

const DIFF_POLL_MS = 1000;
const MAX_DIFF_POLLS = 60;

export async function runScript(driver: Driver, script: Script, folder: string): Promise<Step[]> {
  const text = readFileSync(new URL(`${script}.txt`, import.meta.url), 'utf8');
  const uses = new Map<string, number>();
  const steps: Step[] = [];
  for (const line of text.split('\n').filter((one) => one !== '' && !one.startsWith('#'))) {
    const use = (uses.get(line) ?? 0) + 1;
    uses.set(line, use);
    const words = line.split(' ').map((word) => expand(word, folder));
    const isDiff = line.startsWith('sh snapshot diff');
    const result = await (isDiff ? finishedDiff(driver, words) : driver.attempt(words));
    steps.push({ name: use === 1 ? line : `${line} (${use})`, ...result });
  }
  return steps;
}

function expand(word: string, folder: string): string {
  const [, size] = /^file:(\d+)$/.exec(word) ?? [];
  if (size === undefined) {
    return word.replace(/^ofs:/, `ofs://${SERVICE_ID}`).replace('USER', userInfo().username);
  }
  const path = join(folder, `file-${size}`);
  writeFileSync(path, 'abcdefghijklmnopqrstuvwxyz'.slice(Number(size), 2 * Number(size)));
  return path;
}

/** Ozone computes a difference as a job, whose report is fetched later. */
async function finishedDiff(driver: Driver, words: readonly string[]): Promise<Result> {
  let result = await driver.attempt(words);
  for (let poll = 0; poll < MAX_DIFF_POLLS; poll++) {
    if (result.status !== 0 || result.output.includes('Difference between')) break;
    await sleep(DIFF_POLL_MS);
    result = await driver.attempt([...words, '--get-report']);
  }
  return result;
}
