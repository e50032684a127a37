import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { applyOzoneProperties } from '../../node/config/ozone-properties.js';
import { nodeOptionsOf } from './start-options.js';

function optionsWith(key: string, value: string) {
  const options = nodeOptionsOf({ set: [[key, value]], logLevel: 'warn' }, 'default', NULL_LOGGER);
  return applyOzoneProperties(options, NULL_LOGGER);
}

test('a directory is read without the space, storage type and scheme around it', () => {
  for (const text of ['/my méta', '\u00a0/my méta ', '\n  /my méta\n', '[SSD]file:///my méta']) {
    assert.equal(optionsWith('ozone.metadata.dirs', text).directory, '/my méta');
    assert.deepEqual(optionsWith('hdds.datanode.dir', text).disks, ['/my méta']);
  }
});

test('a suspicious directory or host is refused, as the node would start empty elsewhere', () => {
  const texts = [
    '"/a"',
    "'/a'",
    '“/a”',
    '/a # fast',
    '\u200b/a',
    '/a;/b',
    '["/a"]',
    '$\x7bx}/a',
    '',
  ];
  for (const key of ['ozone.metadata.dirs', 'hdds.datanode.dir', 'ozone.s3g.http-bind-host']) {
    for (const text of texts) {
      assert.throws(() => optionsWith(key, text), { message: new RegExp(`^${key} is `) }, text);
    }
  }
  assert.throws(() => optionsWith('ozone.metadata.dirs', '/a,/b'), /write one directory/);
  assert.throws(() => optionsWith('ozone.s3g.domain.name', '"s3.test"'), /without quotes/);
});

test('a setting is read in any letter case, and without the space around it', () => {
  assert.equal(optionsWith('datanode.syncWrites', 'FALSE').datanode?.settings?.syncWrites, false);
  assert.equal(optionsWith('scm.deadAfterMs', '\n 60000\n').scm?.settings?.deadAfterMs, 60_000);
});

test("Ozone's default replication with the type EC is the redundancy policy", () => {
  const key = 'ozone.server.default.replication';
  const optionsOf = (type: string, value: string) => {
    const properties = { [key]: value, [`${key}.type`]: type };
    const { redundancy, replicas } = applyOzoneProperties(
      { directory: 'd', properties },
      NULL_LOGGER,
    );
    return [redundancy, replicas];
  };
  assert.deepEqual(optionsOf('EC', 'RS-3-2-1024k'), ['rs-3-2', undefined]);
  assert.deepEqual(optionsOf('RATIS', '3'), [undefined, 3]);
  assert.throws(() => optionsOf('EC', 'xor-2-1-1024k'), /there is no xor/);
  assert.throws(() => optionsOf('EC', '3'), /write a Reed-Solomon code/);
  assert.throws(() => optionsOf('RATIS', 'rs-3-2-1024k'), /with the type EC/);
});

test('an old address cannot move to two places', () => {
  const optionsOf = (...moved: string[]) =>
    nodeOptionsOf({ moved, logLevel: 'warn' }, 'default', NULL_LOGGER);
  assert.deepEqual(optionsOf('a:1=b:1', 'a:1=b:1').moved, { 'a:1': 'b:1' });
  assert.throws(() => optionsOf('a:1=b:1', 'a:1=c:1'), /names both b:1 and c:1 for a:1/);
});

test('KONTIKI_SET has settings, and --set overrides them', (t) => {
  t.after(() => delete process.env.KONTIKI_SET);
  process.env.KONTIKI_SET = 's3.threads=3, s3.minThreads=1\r\n';
  const { threads, minThreads } = optionsWith('s3.threads', '2').s3.settings;
  assert.deepEqual([threads, minThreads], [2, 1]);
  process.env.KONTIKI_SET = 's3.threads = 3';
  assert.throws(() => optionsWith('s3.threads', '2'), /KONTIKI_SET has "s3.threads"/);
});

test('only a node that nobody else writes to does without threads for its ports', () => {
  const threadsWith = (flags) =>
    nodeOptionsOf({ logLevel: 'warn', ...flags }, 'default', NULL_LOGGER).datanode.settings
      .portThreads;
  assert.equal(threadsWith({}), 0);
  assert.equal(threadsWith({ set: [['datanode.portThreads', '2']] }), 2);
  assert.equal(threadsWith({ ozone: true }), undefined);
  assert.equal(threadsWith({ join: ['a:1'] }), undefined);
  assert.equal(threadsWith({ peers: ['a:1', 'b:1', 'c:1'] }), undefined);
});
