import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { drawScenario, type Scenario } from '#src/testing/sim/scenario.js';
import { replay } from './replay.js';
import { readScenario } from './scenario-file.js';

/** The output of a replay. */
async function printedBy(scenario: Scenario): Promise<string[]> {
  const lines: string[] = [];
  const print = (text: string): void => void lines.push(...text.split('\n'));
  await replay({ scenario, shrink: false, timeline: false, html: undefined, print });
  return lines;
}

test('a printed scenario reproduces the same run', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'kontiki-replay-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const first = await printedBy(drawScenario(42, 500));
  const file = join(directory, 'run.txt');
  writeFileSync(file, first.find((line) => line.startsWith('scenario:')) ?? '');
  assert.deepEqual(await printedBy(readScenario(file)), first);
});

test('saved regression scenarios can be run by file name', () => {
  const path = new URL('./testdata/found/late-configuration.json', import.meta.url).pathname;
  assert.equal(readScenario(path).servers, 3);
});
