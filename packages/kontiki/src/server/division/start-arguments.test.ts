import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConfiguration } from '../../protocol/configuration.js';
import { parsePeers } from '../../protocol/peer-syntax.js';
import { compareStartArguments, otherIdOf } from './start-arguments.js';

function notesOf(peers: string, { selfId = 'a', port = 1, index = 5 } = {}): string {
  const voters = parsePeers('a:h:1,b:h:2');
  const stored = createConfiguration({ voters, listeners: [] }, undefined, index);
  const start = { selfId, peers: peers === '' ? [] : parsePeers(peers), port, stored };
  const notes = compareStartArguments(start);
  return notes.map(({ level, text }) => `${level}: ${text}`).join('\n');
}

test('nothing is logged when the arguments match the disk or no configuration is stored', () => {
  assert.equal(notesOf('b:h:2,a:h:1'), '');
  assert.equal(notesOf(''), '');
  assert.equal(notesOf('', { selfId: 'joining', port: 9 }), '');
  assert.equal(notesOf('a:h:9', { index: -1 }), '');
});

test('a peer list with different members is logged at info level', () => {
  assert.match(notesOf('a:h:1,c:h:3'), /^info: .* are a, c, but .* on disk are a, b.*$/);
});

test('a different address, id or port is reported with the next step', () => {
  assert.match(
    notesOf('a:h:1,b:new:2'),
    /^warn: .*b is given as new:2, stored as h:2.*storage move/,
  );
  assert.match(notesOf('a:h:1:0:7,b:h:2'), /^warn: .*a is given as h:1 \(clients h:7\)/);
  assert.match(notesOf('c:h:1,b:h:2', { selfId: 'c' }), /^warn: .*started as c, .*--id/);
  assert.match(notesOf('', { port: 9 }), /^warn: .*listens on port 9, .* at h:1.*storage move/);
});

function refusalOf(peers: string, members: string, votedFor = 'a'): string | undefined {
  const stored = createConfiguration({ voters: parsePeers(members), listeners: [] }, undefined, 5);
  const given = peers === '' ? [] : parsePeers(peers);
  return otherIdOf({ selfId: 'c', peers: given, port: 1, stored }, votedFor);
}

test('the directory of a member with another id is refused, and both ids are named', () => {
  assert.match(refusalOf('c:other:9', 'a:h:1')!, /started as c, .* the id of a /);
  assert.match(refusalOf('a:h:1,c:h:2', 'a:h:1,b:h:2')!, /started as c, .* the id of b /);
  assert.match(refusalOf('c:x:1,d:x:2', 'a:h:1,b:h:2')!, /on disk are a, b\. If it was removed/);
});

test('a server that is being added, or was removed, is not taken for another member', () => {
  assert.equal(refusalOf('', 'a:h:1'), undefined);
  assert.equal(refusalOf('a:h:1,c:h:3', 'a:h:1,b:h:2'), undefined);
  assert.equal(refusalOf('c:h:3', 'a:h:1,b:h:2', 'c'), undefined);
  assert.equal(refusalOf('c:h:9', 'c:h:3'), undefined);
});
