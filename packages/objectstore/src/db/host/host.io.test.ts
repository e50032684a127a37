import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { installedRelease } from '../../common/release.js';
import { machineFileSystem } from '../../rpc/file-system.js';
import { allRows, testReads, testSnapshots } from '../engine/conformance.test-support.js';
import { isCorrupt } from '../records.js';
import { HostLink } from './host-link.js';
import { untilNoHost } from './host-lock.js';
import { machineHosts } from './machine-hosts.js';

const fs = machineFileSystem();
const runtime = nodeRuntime();

async function hostIn(path: string, meanwhile = () => {}): Promise<HostLink> {
  const pin = await fs.pin(path);
  const host = new HostLink(machineHosts, runtime, () => {});
  started.push(host);
  meanwhile();
  await host.attach({ path, id: pin.id, timeoutMs: 1000 }).finally(() => pin.release());
  return host;
}

const started: HostLink[] = [];
const root = mkdtempSync(join(tmpdir(), 'kontiki-host-'));
const newFolder = (): string => mkdtempSync(join(root, 'copy-'));

const byFolder = new Map<string, HostLink>();
const opening = (how: 'create' | 'open') => async (directory: string) => {
  const folder = dirname(directory);
  if (!byFolder.has(folder)) byFolder.set(folder, await hostIn(folder));
  return await byFolder.get(folder)!.open(how, directory);
};
const engine = { create: opening('create'), open: opening('open') };
testReads('a host', engine);
testSnapshots('a host', engine);

test('a host of another release is refused, and so is a folder that was replaced', async () => {
  const host = await hostIn(newFolder());
  await host.greet(installedRelease());
  await assert.rejects(host.greet('0.0.1'), /was installed while 0.0.1 runs/);
  const path = newFolder();
  const replace = (): void => {
    renameSync(path, `${path}.old`);
    mkdirSync(path);
  };
  await assert.rejects(hostIn(path, replace), /another directory is there/);
  assert.deepEqual(await fs.list(path), []);
});

test('a host locks its folder until its end, after which only a close succeeds', async () => {
  const path = newFolder();
  const host = await hostIn(path);
  await assert.rejects(host.open('open', `${path}/missing`), isCorrupt);
  const rows = await host.open('create', `${path}/db`);
  await rows.write(new Map([['t/a', '1']]));
  await assert.rejects(untilNoHost(runtime, { fs, path }, 50), /has not ended/);
  host.kill();
  await host.exited;
  await assert.rejects(allRows(rows), { code: 'EPIPE', message: /has ended \(SIGKILL\)/ });
  await rows.close();
  const reopened = await (await hostIn(path)).open('open', `${path}/db`);
  assert.deepEqual(await allRows(reopened), [['t/a', '1']]);
});

after(async () => {
  for (const host of started) host.kill();
  await Promise.all(started.map(({ exited }) => exited));
  rmSync(root, { recursive: true });
});
