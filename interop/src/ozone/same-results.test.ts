import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { DIFFERENCES } from './comparison/differences.js';
import { normalFormOf } from './comparison/normal-form.js';
import { CLIENT_PROPERTIES, runScript, SCRIPTS, type Step } from './comparison/transcript.js';
import type { Driver } from './driver.js';
import { sharedLab } from './lab.js';
import { prepare } from './launcher.js';
import { LOOPBACK_NAMESPACE, OZONE_PROGRAMS } from './servers.js';

const RECORDER = fileURLToPath(new URL('comparison/record-ozone.js', import.meta.url));
const RECORDING_MS = 900_000;

const canIsolate = spawnSync('unshare', [...LOOPBACK_NAMESPACE, 'true']).status === 0;
const skip = !canIsolate && "Ozone's servers need a network namespace: `unshare` and `ip`";

describe('the same commands, given to Apache Ozone and to the store', { skip }, () => {
  let folder: string;
  let driver: Driver;
  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'kontiki-ozone-'));
    await prepare(OZONE_PROGRAMS);
    const args = [...LOOPBACK_NAMESPACE, process.execPath, RECORDER, folder];
    await promisify(execFile)('unshare', args, { timeout: RECORDING_MS });
  });
  const shared = sharedLab(3);
  before(async () => {
    driver = await shared().startDriver(CLIENT_PROPERTIES);
  });
  after(async () => {
    await driver?.kill();
    rmSync(folder, { recursive: true, force: true });
  });

  for (const script of SCRIPTS) {
    it(`give the same results, except for the listed differences: ${script}`, async (t) => {
      const theirs: Step[] = JSON.parse(readFileSync(join(folder, `${script}.json`), 'utf8'));
      const ours = await runScript(driver, script, folder);
      const listed = Object.values(DIFFERENCES[script]).flat();
      const differing = ours
        .map((step, at) => ({
          name: step.name,
          ozone: normalFormOf(theirs[at]!),
          store: normalFormOf(step),
        }))
        .filter(({ ozone, store }) => ozone !== store);
      assert.deepEqual(
        differing.filter(({ name }) => !listed.includes(name)),
        [],
      );
      assert.deepEqual(differing.map(({ name }) => name).sort(), listed.sort());
      t.diagnostic(`${ours.length - listed.length} of ${ours.length} steps give the same result`);
    });
  }
});
