import { deepEqual, throws } from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { type TestContext, test } from 'node:test';
import { readScenario } from './corpus.js';
import { drawScenario } from './scenario.js';

function read(t: TestContext, content: unknown) {
  const folder = mkdtempSync(`${tmpdir()}/kontiki-scenario-`);
  t.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(`${folder}/scenario.json`, JSON.stringify(content));
  return readScenario(`${folder}/scenario.json`);
}

test('a saved scenario is read unchanged', (t) => {
  for (let seed = 0; seed < 30; seed++) deepEqual(read(t, drawScenario(seed)), drawScenario(seed));
});

test('a mistake in an edited scenario is refused by name', (t) => {
  for (const [change, message] of [
    [{ operations: ['fly'] }, /operations\.0: there is no operation "fly"/],
    [{ disks: 'three' }, /disks: .*"three"/],
    [{ disks: 9 }, /disks: .*<=8/],
    [{ redundancy: 'rs-9' }, /"rs-9" is no redundancy policy/],
    [{ faults: [null] }, /faults\.0: .*null/],
    [{ faults: [{ name: 'flood', atMs: 0, seed: 0 }] }, /there is no fault "flood"/],
    [{ founders: 0 }, /founders: it must be 1 or more/],
    [{ founders: undefined }, /founders: it is missing/],
    [{ redundncy: 'rs-2-1' }, /redundncy: there is no such field/],
  ] as const) {
    throws(() => read(t, { ...drawScenario(1), ...change }), message);
  }
  throws(() => read(t, null), /its content: it must be an object/);
});
