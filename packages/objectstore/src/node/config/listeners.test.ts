import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkListeners } from './listeners.js';
import type { NodeOptions } from './options.js';
import { PASS_THROUGH_PREFIXES, raftPropertiesFor } from './raft-properties.js';

const check = (options: Partial<NodeOptions>) => () =>
  checkListeners({ directory: 'd', ...options });

test('an empty or suspicious host is refused for every listener, also with `insecure`', () => {
  for (const host of ['', ' ', '0', '0x0', '0.0', '127.0.0.999', '*', 'a:80', 'localhost\n']) {
    assert.throws(check({ bindHost: host, insecure: true }), /--bind\) is /, host);
    for (const name of ['s3', 'ozone', 'monitoring', 'console']) {
      assert.throws(check({ [name]: { host }, insecure: true }), new RegExp(`${name}.host `), host);
    }
  }
  for (const host of ['0.0.0.0', '::', 'fe80::1%lo', 'node-1.example.', '1st']) {
    assert.doesNotThrow(check({ s3: { host } }), host);
  }
});

test('a Raft key moves a port beyond loopback only with TLS or `insecure`', () => {
  const listeners = [
    'grpc.server',
    'grpc.client',
    'grpc.admin',
    'netty.server',
    'netty.dataStream',
  ];
  for (const [role, prefix] of Object.entries(PASS_THROUGH_PREFIXES)) {
    for (const key of listeners.map((name) => `raft.${name}.host`)) {
      const withHost = (host: string) => ({ properties: { [prefix + key]: host } });
      assert.throws(check(withHost('0.0.0.0')), /Without TLS/);
      assert.throws(check({ [role]: { raft: { [key]: '::' } } }), /Without TLS/);
      assert.throws(check({ ...withHost(' '), insecure: true }), /is empty/);
      assert.doesNotThrow(check({ ...withHost('0.0.0.0'), insecure: true }));
      assert.doesNotThrow(check(withHost('127.0.0.2')));
    }
  }
});

test("a role's own monitoring port listens on loopback unless its host is named", () => {
  const properties = { 'ozone.om.ha.kontiki.monitoring.port': '0' };
  assert.equal(raftPropertiesFor('om', { properties }).get('kontiki.monitoring.host'), '127.0.0.1');
  assert.throws(check({ properties: { 'hdds.ratis.kontiki.monitoring.host': '' } }), /is empty/);
});
