import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConfiguration } from '../../protocol/configuration.js';
import { createPeer } from '../../protocol/peer.js';
import { knownConfigurations } from './known-configurations.js';

const PEERS = ['n0', 'n1', 'n2'].map((id) => createPeer({ id, address: `${id}:1` }));
const at = (index: number) =>
  createConfiguration({ voters: PEERS, listeners: [] }, undefined, index);

function indices(
  file: number | undefined,
  log: readonly number[],
  lastIndex: number,
  snapshotIndex = -1,
  recoveredInTerm?: number,
): number[] {
  const fromFile = file === undefined ? undefined : { configuration: at(file), recoveredInTerm };
  const found = { fromFile, fromLog: log.map(at), startIndex: 0, lastIndex, snapshotIndex };
  // The terms of the log grow every ten entries.
  const termAt = (index: number) => Math.floor(index / 10);
  return knownConfigurations({ peers: PEERS, ...found, termAt }).map(({ index }) => index);
}

test('configurations come from the group, the file and the log, by ascending index (C-4)', () => {
  assert.deepEqual(indices(undefined, [], -1), [-1]);
  assert.deepEqual(indices(undefined, [0, 7], 9), [-1, 0, 7]);
  assert.deepEqual(indices(7, [0, 7, 8], 9), [-1, 7, 8]);
});

test('peers passed at startup override those that a group was added with', () => {
  const others = createConfiguration({ voters: PEERS.slice(1), listeners: [] }, undefined, -1);
  const fromFile = { configuration: others, recoveredInTerm: undefined };
  const log = {
    fromLog: [],
    startIndex: 0,
    lastIndex: -1,
    snapshotIndex: -1,
    termAt: () => undefined,
  };
  const sources = { ...log, fromFile };
  assert.equal(knownConfigurations({ ...sources, peers: PEERS })[0]?.cur.voters.length, 3);
  assert.equal(knownConfigurations({ ...sources, peers: [] })[0]?.cur.voters.length, 2);
});

test('a file ahead of the log applies until the log has a configuration after the snapshot', () => {
  assert.deepEqual(indices(30, [], 20, 20), [-1, 30]);
  assert.deepEqual(indices(30, [12], 25, 20), [-1, 30]);
  assert.deepEqual(indices(30, [12, 22], 25, 20), [-1, 12, 22]);
});

test('a forced configuration applies until a later leader has logged one', () => {
  assert.deepEqual(indices(26, [0, 25], 25, -1, 2), [26]);
  assert.deepEqual(indices(20, [0, 25], 29, -1, 2), [30], 'whatever index they have');
  assert.deepEqual(indices(26, [0, 25, 30], 31, -1, 2), [-1, 26, 30]);
  assert.deepEqual(indices(12, [0, 9], 15, -1, 0), [-1, 12], 'the log has reached them');
  assert.deepEqual(indices(12, [0, 9], 9, -1, 0), [12]);
});

test('a snapshot configuration applies while the log has not reached its index', () => {
  const known = (
    snapshotConfiguration: number,
    log: readonly number[],
    lastIndex: number,
    snapshotIndex = -1,
    startIndex = 0,
  ) => {
    const found = { fromFile: undefined, fromLog: log.map(at), startIndex, lastIndex };
    const sources = {
      peers: PEERS,
      ...found,
      snapshotIndex,
      snapshotConfiguration: at(snapshotConfiguration),
      termAt: () => 1,
    };
    return knownConfigurations(sources).map(({ index }) => index);
  };
  assert.deepEqual(known(30, [12], 25, 20), [-1, 12, 30]);
  assert.deepEqual(known(30, [12, 22], 25, 20), [-1, 12, 22], 'it was lost with its leader');
  assert.deepEqual(known(25, [12], 25, 20), [-1, 12], 'the log says what is there');
  assert.deepEqual(known(25, [], 40, 40, 41), [-1, 25], 'only a fetched snapshot is that far');
});
