import assert from 'node:assert/strict';
import { test } from 'node:test';
import { misroutedError } from '../protocol/misrouting.js';
import { createPeer } from '../protocol/peer.js';
import type { GroupInfoReply } from '../protocol/requests.js';
import { memberFindings } from './member-findings.js';
import type { MemberView } from './survey.js';

/** A member that replies with these sync times. */
function memberWith(id: string, meanMs: number, p99Ms: number): MemberView {
  const values = { 'sync.count': 10, 'sync.ms': 10 * meanMs, 'sync.p99Ms': p99Ms };
  return {
    peer: createPeer({ id, address: `${id}:1` }),
    info: { diagnostics: { values, notes: {} } } as unknown as GroupInfoReply,
    silence: undefined,
    reason: undefined,
    groups: [],
    askedAtMs: 0,
  };
}

test('a member with a corrupt log is advised to rejoin as a new member', () => {
  const notes = { failure: 'log_0-5 at byte 8 is corrupt' };
  const info = { diagnostics: { values: {}, notes } } as unknown as GroupInfoReply;
  const [finding] = memberFindings([{ ...memberWith('n0', 0, 0), info }]);
  assert.equal(finding?.cause, 'damagedLog');
  assert.match(finding.next, /empty its storage directory, start it with --join, and add it again/);
});

test('a disk is slow when its mean or 99th percentile sync time is too high', () => {
  const members = [
    memberWith('n0', 50, 100),
    memberWith('n1', 51, 60),
    memberWith('n2', 10, 101),
    memberWith('n3', 0, 0),
  ];
  const found = memberFindings(members).map(({ cause, member }) => `${cause} ${member}`);
  assert.deepEqual(found, ['slowDisk n1', 'slowDisk n2']);
});

test('an address that leads to another server is an error, also when its member is down', () => {
  const notes = { 'peer.n2': misroutedError('n2', 'n1').message };
  const info = { diagnostics: { values: {}, notes } } as unknown as GroupInfoReply;
  const [finding] = memberFindings([{ ...memberWith('n0', 0, 0), info }]);
  assert.deepEqual([finding?.severity, finding?.cause], ['error', 'misrouted']);
  assert.match(finding?.what ?? '', /the address of n2 leads to the server n1/);
});

test('an outdated peer address is not reported as a firewall problem', () => {
  const caller = (address: string): MemberView => {
    const group = { peers: [createPeer({ id: 'n1', address })] };
    const diagnostics = { values: {}, notes: { 'peer.n1': 'connect ECONNREFUSED' } };
    return { ...memberWith('n0', 0, 0), info: { group, diagnostics } as unknown as GroupInfoReply };
  };
  const [moved] = memberFindings([caller('old:1'), memberWith('n1', 0, 0)]);
  assert.equal(moved?.cause, 'mismatchedPeers');
  assert.match(moved.what, /n0 calls n1 at old:1, but n1 replies at n1:1/);
  assert.match(moved.next, /kontiki storage move/);
  assert.doesNotMatch(moved.next, /firewall/);
  const [blocked] = memberFindings([caller('n1:1'), memberWith('n1', 0, 0)]);
  assert.equal(blocked?.cause, 'cutOff');
});
