import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from '../../common/logger.js';
import { encodeMemberReport } from '../../proto/convert/member-report.js';
import { initialConfiguration } from '../../protocol/configuration.js';
import { createPeer, RaftPeerRole } from '../../protocol/peer.js';
import { MemberReports } from './member-reports.js';

/** The leader n0 of three members, which has committed entry 7. */
function leader() {
  const time = { ms: 1_000_000 };
  const nowMs = () => time.ms;
  const engine = {
    role: RaftPeerRole.LEADER,
    currentTerm: 1,
    commitIndex: 7,
    configuration: initialConfiguration(['n0', 'n1', 'n2'].map((id) => createPeer({ id }))),
    expectSilence: () => undefined,
  };
  const runtime = { clock: { nowMs }, random: { nextUint32: () => 0 } };
  const deps = { selfId: 'n0', engine, nowMs, runtime, stateMachine: {}, logger: NULL_LOGGER };
  const reports = new MemberReports(deps, { updater: { appliedIndex: 7 } }, undefined);
  const hear = (replyId: string, appliedIndex = 7): void => {
    const room = { bytes: 1000, index: appliedIndex };
    const report = encodeMemberReport({ codesHash: '', codes: [], room });
    reports.fromFollower({ replyId, appliedIndex, report });
    reports.silence.update(time.ms);
  };
  /** The members whose disks count, after a time in which only n1 has reported. */
  const idsAfter = (ms: number): string[] => {
    time.ms += ms;
    hear('n1');
    return reports.spaceOfPeers().map(({ id }) => id);
  };
  return { silence: reports.silence, hear, idsAfter };
}

test('a quick trial does not end the silence that a slow command still needs', () => {
  const { silence, hear } = leader();
  silence.begin()(true);
  silence.begin()(false);
  hear('n1', 6);
  assert.equal(silence.serial % 2, 1);
  hear('n1', 7);
  assert.equal(silence.serial % 2, 0);
});

test('the disk of a member that has stopped counts for ten seconds, also for a trial', () => {
  const { silence, hear, idsAfter } = leader();
  hear('n2');
  assert.deepEqual([idsAfter(9999), idsAfter(1)], [['n1', 'n2'], ['n1']]);
  silence.begin();
  assert.deepEqual(idsAfter(0), ['n1']);
});

test('the disk of a member that a slow command blocks still counts', () => {
  const { silence, hear, idsAfter } = leader();
  hear('n2');
  silence.begin();
  assert.deepEqual(idsAfter(60_000), ['n1', 'n2']);
});
