import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Finding, finding } from '../../model/findings.js';
import type { StorageStatus } from '../../rpc/api/scm-api.js';
import { causesFirst, foldEffects } from './causes.js';

const node = 'a:1';
const hung = finding('DiskFailed', { node, path: '/b', state: 'hung' }, 'hangs', 'swap it');
const lacking = finding('ShardsLacking', { containers: 2 }, 'lacking', 'add a node');
const lost = finding('TooFewShards', { containers: 1 }, 'lost', 'start it');
const absent = (path: string, diskState: 'failed' | 'replaced'): Finding => {
  const fields = { node, path, containers: 2, diskState, bytes: 3072 };
  return finding('ContainersAbsent', fields, `absent ${path}`, 'write it off');
};

function storageWith(health: string, repairs: readonly { nodeId: string }[] = []): StorageStatus {
  const disks = [{ path: '/b', usedBytes: 1024 }];
  return { nodes: [{ id: 'a', address: node, health, disks }], repairs } as never;
}

const shown = (findings: readonly Finding[], storage: StorageStatus) =>
  foldEffects(causesFirst(findings, storage)).map(({ what, effects }) => [what, ...effects]);

test('of two failed disks, each has the effects that name it', () => {
  const other = finding('DiskFailed', { node, path: '/bc', state: 'hung' }, 'too', 'swap it');
  const fields = { node, available: 1, needed: 2, path: '/b/metadata' };
  const copies = finding('MetadataCopiesLacking', fields, 'copies', 'add a disk');
  const findings = [hung, other, copies, absent('/bc', 'failed'), lacking];
  assert.deepEqual(shown(findings, storageWith('healthy')), [
    ['hangs', 'copies'],
    ['too', 'absent /bc', 'lacking'],
  ]);
});

test('a disk comes first with its effects, and a loss or another disk stays apart', () => {
  const findings = [lacking, absent('/b', 'failed'), absent('/c', 'failed'), lost, hung];
  assert.deepEqual(shown(findings, storageWith('healthy')), [
    ['hangs', 'absent /b', 'lacking'],
    ['absent /c'],
    ['lost'],
  ]);
  assert.deepEqual(
    causesFirst([lacking, hung], storageWith('healthy')).map(({ next }) => next),
    ['swap it', 'Deal with the disk /b of a:1 first'],
  );
});

test('what a node that is away may explain is not put down to a disk', () => {
  assert.deepEqual(shown([lacking, hung], storageWith('stale')), [['hangs'], ['lacking']]);
});

test('what follows from a node that is cut off stands under it, and says not to start it', () => {
  const cutOff = finding('NodeCutOff', { node }, 'cut off', 'repair');
  const silent = (at: string) =>
    finding('NodeSilent', { node: at, isRemovable: false }, `${at} is silent`, 'Start it');
  const findings = [cutOff, silent(node), silent('b:1'), lacking, lost, hung];
  assert.deepEqual(shown(findings, storageWith('stale')), [
    ['hangs'],
    ['lost'],
    ['cut off', 'a:1 is silent', 'lacking'],
    ['b:1 is silent'],
  ]);
  assert.deepEqual(
    causesFirst([cutOff, silent(node)], storageWith('stale')).map(({ next }) => next),
    ['repair', 'Repair the network of a:1 first'],
  );
});

test('a replaced disk shows its progress while its node copies, and is an error otherwise', () => {
  const replaced = [absent('/b', 'replaced')];
  const [{ severity, what } = assert.fail()] = causesFirst(
    replaced,
    storageWith('healthy', [{ nodeId: 'a' }]),
  );
  assert.equal(severity, 'warning');
  assert.match(what, /being rebuilt: it has 1.0 KiB, and 3.0 KiB in 2 containers is left$/);
  assert.deepEqual(causesFirst(replaced, storageWith('healthy', [{ nodeId: 'b' }])), replaced);
});
