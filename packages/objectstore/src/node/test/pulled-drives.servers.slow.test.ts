/** Pulls each drive of a node in turn under load. Each drive is a file system of its own. */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const SCRIPT = fileURLToPath(new URL('./pulled-drives.test-support.js', import.meta.url));
const NAMESPACE = process.getuid?.() === 0 ? '-m' : '-rm';
const skip =
  spawnSync('unshare', [NAMESPACE, 'mount', '-t', 'tmpfs', 'none', '/mnt']).status !== 0 &&
  'it needs Linux, and the right to mount file systems in a namespace of its own';

for (const [policy, drives, atOnce] of [
  ['mirror-2', 2, 1],
  ['rs-3-1', 4, 1],
  ['rs-2-2', 4, 2],
] as const) {
  test(`with ${policy}, any ${atOnce} of ${drives} drives may be pulled`, { skip }, async (t) => {
    const args = [NAMESPACE, process.execPath, SCRIPT, policy, `${drives}`, `${atOnce}`];
    const { stdout } = await promisify(execFile)('unshare', args, { signal: t.signal });
    const { pulls, versions, snapshots, longestPauseMs } = JSON.parse(stdout);
    t.diagnostic(
      `${versions} versions and ${snapshots} snapshots; longest pause ${longestPauseMs} ms`,
    );
    assert.equal(pulls, drives);
    assert.ok(versions > 10 * drives && snapshots >= drives);
  });
}
