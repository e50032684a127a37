/** No request at a sound node may fail. How long they take is shown by the benchmark. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readlinkSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { buildRelease, unlessKnown } from '#src/node/test/releases.test-support.js';
import { FAULT_NAMES } from './faults.js';
import { whyNoHosts } from './namespaces.js';
import { until } from './store.js';

const MAIN = fileURLToPath(new URL('./main.js', import.meta.url));
const LATEST_RELEASE = '2457c0bb';
const options = { skip: whyNoHosts(), timeout: 900_000 };

async function run(signal: AbortSignal, ...args: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, [MAIN, ...args], { signal }).catch(
    (error) => assert.fail(`${error.stdout}${error.stderr}`),
  );
  return stdout;
}

for (const fault of FAULT_NAMES) {
  test(`the sound nodes serve beside a leader with the fault ${fault}`, options, async (t) => {
    const output = await run(t.signal, 'outages', '--seconds=20', '--faults', fault);
    assert.match(output, /; 0 of \d\d+ requests failed/);
  });
}

test(
  'the sound nodes serve coded objects beside a slow node or a closed port',
  options,
  async (t) => {
    const faults = ['--faults', 'slow-link', 'closed-read-port'];
    const output = await run(t.signal, 'outages', '--flags=--redundancy=rs-2-1', ...faults);
    assert.equal(output.match(/; 0 of \d\d+ requests failed/g)?.length, 2);
  },
);

for (const nodes of [3, 6]) {
  test(`${nodes} pods serve after they have got each other's addresses`, options, async (t) => {
    const output = await run(t.signal, 'exchange', `--nodes=${nodes}`);
    assert.match(output, /; 0 of \d\d+ requests failed/);
  });
}

const upgrade = { ...options, skip: options.skip || unlessKnown(LATEST_RELEASE) };

test("the chart's rolling update upgrades the latest release under load", upgrade, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-release-'));
  t.after(() => rmSync(folder, { recursive: true }));
  await buildRelease(LATEST_RELEASE, folder);
  const program = join(folder, 'packages/objectstore/bin/kontiki-objectstore.cjs');
  assert.match(await run(t.signal, 'update', '--from', program), /; 0 of \d\d+ requests failed/);
});

/** The processes that are in a namespace, with the target of their link `ns/pid`. */
const namespaces = (): string[] =>
  readdirSync('/proc').flatMap((pid) => {
    try {
      return readlinkSync(`/proc/${pid}/ns/pid`);
    } catch {
      // It is no process, or has ended.
      return [];
    }
  });

test('a bed ends with all its processes when its caller is killed', options, async () => {
  const script = `import { readlinkSync } from 'node:fs';
    import { HostBed, shell } from '${new URL('./bed.js', import.meta.url)}';
    import { inNamespaces } from '${new URL('./namespaces.js', import.meta.url)}';
    await inNamespaces(async () => {
      shell('sleep 600 >/dev/null 2>&1 &', await (await HostBed.start()).addHost());
      console.log(readlinkSync('/proc/self/ns/pid'));
      await new Promise(() => undefined);
    });`;
  const caller = spawn(process.execPath, ['--input-type=module', '--eval', script], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const namespace = `${(await once(caller.stdout, 'data'))[0]}`.trim();
  assert.ok(namespaces().filter((one) => one === namespace).length >= 3);
  caller.kill('SIGKILL');
  await until('the end of the processes', async () => namespaces().includes(namespace));
});
