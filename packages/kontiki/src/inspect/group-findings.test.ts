import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PeerSet, RaftConfiguration } from '../protocol/configuration.js';
import { RaftGroupId } from '../protocol/ids.js';
import { createPeer } from '../protocol/peer.js';
import type { GroupInfoReply } from '../protocol/requests.js';
import { namedMembers } from './discover-members.js';
import { groupFindings } from './group-findings.js';
import type { MemberView, Survey } from './survey.js';

const peersOf = (ids: string) => [...ids].map((id) => createPeer({ id, address: `${id}:1` }));
const setOf = (voters: string, listeners = ''): PeerSet => ({
  voters: peersOf(voters),
  listeners: peersOf(listeners),
});

/** A survey in which the members in `alive` reply with the configuration. */
function surveyOf(ids: string, alive: string, conf: Omit<RaftConfiguration, 'index'>): Survey {
  const members = peersOf(ids).map((peer): MemberView => {
    const role = { self: peer, role: 1 };
    const info = { role, conf: { ...conf, index: 7 }, group: { peers: [] }, logInfo: {} };
    return {
      peer,
      // The other fields of the reply do not matter here.
      info: alive.includes(peer.id) ? (info as unknown as GroupInfoReply) : undefined,
      silence: undefined,
      reason: undefined,
      groups: [],
      askedAtMs: 0,
    };
  });
  return { groupId: RaftGroupId.parse('demoRaftGroup123'), members, atMs: 0 };
}

function majorityOf(survey: Survey): string | undefined {
  return groupFindings(survey, []).find(({ cause }) => cause === 'noMajority')?.what;
}

test('listeners do not count towards a majority', () => {
  const conf = { cur: setOf('abc', 'de'), old: undefined };
  assert.equal(majorityOf(surveyOf('abcde', 'ab', conf)), undefined);
  assert.match(majorityOf(surveyOf('abcde', 'ade', conf)) ?? '', /1 of 3 voters/);
});

test('while the configuration changes, the old voters and the new ones need a majority', () => {
  const conf = { cur: setOf('cde'), old: setOf('abc') };
  assert.equal(majorityOf(surveyOf('abcde', 'bcd', conf)), undefined);
  assert.match(majorityOf(surveyOf('abcde', 'cde', conf)) ?? '', /1 of 3 voters/);
  assert.match(majorityOf(surveyOf('abcde', 'abc', conf)) ?? '', /1 of 3 voters/);
});

test('members that were not given are discovered through those that were', () => {
  const conf = { cur: setOf('abcd', 'e'), old: undefined };
  const ids = namedMembers(surveyOf('abx', 'a', conf)).map(({ id }) => id);
  assert.deepEqual(ids, ['a', 'b', 'x', 'c', 'd', 'e']);
});
