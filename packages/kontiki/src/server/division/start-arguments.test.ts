import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConfiguration } from '../../protocol/configuration.js';
import { parsePeers } from '../../protocol/peer-syntax.js';
import { compareStartArguments } from './start-arguments.js';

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
