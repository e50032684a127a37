import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createGroup, createPeer, RaftClient } from 'kontiki';
import { COUNTER_GROUP_ID, decodeCounterValue, INCREMENT } from 'kontiki/examples';
import { findFreePorts } from 'kontiki/testing';
import { PageShell, shellBlocks } from './lib/shell-page.mjs';

const NAMES = ['n1', 'n2', 'n3'];
/** Far above the delays of a busy machine. Without a transfer, a write waits at least this long. */
const TIMEOUT_MIN_MS = 2_500;
const TIMEOUT_MAX_MS = 5_000;
const LANES = 8;
/** Last digits of the ports on the page. */
const PAGE_PORTS = ['01', '02', '03', '11', '12', '13'];

/** Writes continuously from several workers until stopped, and reports the longest latency. */
function startLoad(client) {
  let isStopped = false;
  let count = 0;
  let longestMs = 0;
  const lane = async () => {
    while (!isStopped) {
      const sentMs = performance.now();
      const reply = await client.async().send(INCREMENT);
      longestMs = Math.max(longestMs, performance.now() - sentMs);
      count++;
      assert.equal(decodeCounterValue(reply.message), count);
    }
  };
  const lanes = Promise.all(Array.from({ length: LANES }, lane));
  const stop = async () => {
    isStopped = true;
    await lanes;
    return { count, longestMs };
  };
  return { lanes, stop };
}

test('three servers are restarted under load by the commands of the page', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-restart-'));
  t.after(() => {
    for (const name of NAMES.filter((one) => existsSync(join(folder, `${one}.pid`)))) {
      try {
        process.kill(Number(readFileSync(join(folder, `${name}.pid`), 'utf8')), 'SIGKILL');
      } catch (error) {
        assert.equal(error.code, 'ESRCH');
      }
    }
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
  });
  const ports = await findFreePorts(6);
  const [start, restart, stop] = shellBlocks('rolling-restart.md').map((commands) =>
    commands.replace(/\b70([01][123])\b/g, (_, which) => ports[PAGE_PORTS.indexOf(which)]),
  );
  const keys = Object.entries({ min: TIMEOUT_MIN_MS, max: TIMEOUT_MAX_MS }).map(
    ([end, ms]) => `raft.server.rpc.timeout.${end}=${ms}ms\n`,
  );
  writeFileSync(join(folder, 'kontiki.conf'), keys.join(''));
  const shell = new PageShell(t, folder);
  await shell.run(start);

  const peers = NAMES.map((id, i) => createPeer({ id, address: `127.0.0.1:${ports[i]}` }));
  const client = RaftClient.create({ group: createGroup(COUNTER_GROUP_ID, peers) });
  t.after(() => client.close());
  const load = startLoad(client);
  await Promise.race([shell.run(restart), load.lanes]);
  const { count, longestMs } = await load.stop();
  t.diagnostic(`${count} writes, the longest took ${Math.round(longestMs)} ms`);
  assert.ok(longestMs <= 2 * TIMEOUT_MAX_MS, `a write took ${longestMs} ms`);

  const logs = NAMES.map((name) => readFileSync(join(folder, `${name}.log`), 'utf8')).join('');
  assert.match(logs, /asked n[123] to take over: campaigns/);
  await shell.run(stop);
});
