import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { RaftProperties } from '../config/raft-properties.js';
import { createPeer } from '../protocol/peer.js';
import { listenAtOwnAddresses } from './own-listeners.js';

function listeners(fields: object, options = {}): (string | number | undefined)[] {
  const properties = RaftProperties.from(options);
  listenAtOwnAddresses(properties, createPeer({ id: 'n0', ...fields }));
  return [
    properties.get('raft.grpc.server.host'),
    properties.get('raft.grpc.server.port'),
    properties.get('raft.grpc.client.port'),
    properties.get('raft.grpc.admin.port'),
  ];
}

describe('listenAtOwnAddresses', () => {
  it("uses the ports of the server's own addresses, on every interface", () => {
    const peer = { address: 'a.example:1', clientAddress: 'a.example:2', adminAddress: '[::1]:3' };
    assert.deepEqual(listeners(peer), [undefined, 1, 2, 3]);
  });

  it('binds only to loopback when its address is a loopback address', () => {
    assert.equal(listeners({ address: '127.0.0.1:6000' })[0], '127.0.0.1');
    assert.equal(listeners({ address: '[::1]:6000' })[0], '::1');
  });

  it('binds each listener according to its own address', () => {
    const hostsOf = (fields: object, options = {}) => {
      const properties = RaftProperties.from(options);
      listenAtOwnAddresses(properties, createPeer({ id: 'n0', ...fields }));
      const names = ['raft.grpc.server', 'raft.grpc.client', 'raft.grpc.admin'] as const;
      return [...names, 'kontiki.monitoring' as const]
        .map((name) => properties.get(`${name}.host`) ?? 'all')
        .join(' ');
    };
    const [local, remote] = [{ address: '127.0.0.2:1' }, { address: 'a.example:1' }];
    assert.equal(hostsOf(local), '127.0.0.2 127.0.0.2 127.0.0.2 127.0.0.2');
    assert.equal(hostsOf({ address: 'LocalHost:1' }), 'LocalHost LocalHost LocalHost LocalHost');
    assert.equal(hostsOf(remote), 'all all all all');
    assert.equal(hostsOf({ ...remote, adminAddress: '[::1]:3' }), 'all all ::1 all');
    const open = { ...local, clientAddress: 'a.example:2' };
    assert.equal(hostsOf(open), '127.0.0.2 0.0.0.0 127.0.0.2 127.0.0.2');
    assert.equal(hostsOf({ ...local, clientAddress: 'a.example:1' }), 'all all all all');
    assert.equal(hostsOf(local, { 'raft.grpc.server.host': '::' }), ':: :: :: all');
    assert.match(hostsOf(local, { 'kontiki.monitoring.host': '::' }), /^127\.0\.0\.2 .* ::$/);
  });

  it('keeps a configured port and still binds to loopback', () => {
    const given = { 'raft.grpc.server.port': 7 };
    assert.deepEqual(listeners({ address: '127.0.0.1:6000' }, given).slice(0, 2), ['127.0.0.1', 7]);
  });

  it('sets nothing when the server has no address', () => {
    assert.equal(listeners({})[1], 0);
  });
});
