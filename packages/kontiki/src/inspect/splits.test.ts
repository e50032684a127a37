import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftGroupId } from '../protocol/ids.js';
import { createPeer } from '../protocol/peer.js';
import type { GroupInfoReply } from '../protocol/requests.js';
import { splitFindings } from './splits.js';
import type { Survey } from './survey.js';

function surveyOf(...allNotes: Record<string, string>[]): Survey {
  const members = allNotes.map((notes, i) => ({
    peer: createPeer({ id: `n${i}` }),
    info: { diagnostics: { values: {}, notes } } as unknown as GroupInfoReply,
    silence: undefined,
    reason: undefined,
    groups: [],
    askedAtMs: 0,
  }));
  return { groupId: RaftGroupId.parse('0123456789abcdef'), members, atMs: 0 };
}

test('a member with a minority identity is an error; one without an identity is not', () => {
  assert.deepEqual(splitFindings(surveyOf({ identity: 'a' }, {}, { identity: 'a' })), []);
  const findings = splitFindings(surveyOf({ identity: 'b' }, { identity: 'a' }, { identity: 'a' }));
  assert.deepEqual(
    findings.map(({ severity, what }) => `${severity}: ${what}`),
    ['error: n0 has a different history than n1, n2: its identity is b, not a'],
  );
});

test('a refusal is an error even when the other server was not asked', () => {
  const [finding] = splitFindings(surveyOf({ 'refused.n7': 'they differ; do this; or that' }));
  assert.deepEqual(
    [finding?.severity, finding?.what, finding?.next],
    ['error', 'n0 is in contact with another group: they differ', 'do this; or that'],
  );
});
