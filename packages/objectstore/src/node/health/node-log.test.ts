import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Runtime, StateMachineFailedError } from 'kontiki';
import { type LogEvent, logEvent } from '../../common/log-events.js';
import { NodeLog } from './node-log.js';

const [SELF, PEER] = [
  'cf0f4a10-4b24-4a4a-bc92-03ec2c6ea935',
  '543dd004-43d0-423f-abb6-b8e05da2d364',
];

function setUp() {
  const lines: string[] = [];
  const groups = new Set(['group-A', 'group-B']);
  const timers = new Set<() => void>();
  const clock = { ms: 0, nowMs: () => clock.ms };
  const schedule = (_ms: number, run: () => void) => {
    timers.add(run);
    return { cancel: () => timers.delete(run) };
  };
  const output = {
    isEnabled: (level: string) => level === 'warn' || level === 'error',
    log: (_level: string, message: string) => void lines.push(message),
  };
  const log = new NodeLog(output, { clock, timers: { schedule } } as unknown as Runtime);
  const addresses = { [SELF]: 'a:1', [PEER]: 'b:1' };
  log.names = { addressOf: (id) => addresses[id], hasGroup: (name) => groups.has(name) };
  const raft = (level: 'info' | 'warn', group: string, text: string, event?: LogEvent) =>
    log.log(level, `datanode: ${SELF}: ${SELF}@group-${group}: ${text}`, event && logEvent(event));
  const fail = (group: string) =>
    raft('warn', group, 'a call has failed', {
      code: 'peer-failed',
      peerId: PEER,
      reason: 'refused',
    });
  const wait = () => {
    for (const run of [...timers]) if (timers.delete(run)) run();
    return lines.splice(0);
  };
  return { log, clock, groups, raft, fail, wait };
}

const REPLIED: LogEvent = { code: 'peer-replied', peerId: PEER };
const SILENT = ['b:1 has not answered for 10 s: refused'];

test('a line names nodes by their addresses, and leaves paths and unknown ids alone', () => {
  const { log, raft, wait } = setUp();
  const other = PEER.replace('5', '6');
  raft('warn', 'A', `${PEER}@group-A and ${other} wrote /data/${PEER}/log`);
  log.log('error', `om: ${SELF}: ${SELF}@group-C: ${PEER} is refused`);
  assert.deepEqual(wait(), [
    `datanode: group-A: b:1 and ${other} wrote /data/${PEER}/log`,
    'om: b:1 is refused',
  ]);
});

test("a datanode's lines do not have the library's advice on a failed or unopened group", () => {
  const { log, wait } = setUp();
  const error = new StateMachineFailedError(23, new Error('its disk is missing'));
  log.log('warn', `datanode: ${SELF}: ${SELF}@group-A: closing: ${error.message}`, { error });
  const unserved = 'group-B is on disk, so it is not served';
  const advice = 'If it is the group that you mean, start with its id (--raftGroup 1)';
  log.log(
    'warn',
    `datanode: ${SELF}: ${unserved}. ${advice}`,
    logEvent({ code: 'advice-given', problem: unserved }),
  );
  assert.deepEqual(wait(), [
    'datanode: group-A: closing, because applying entry 23 failed: its disk is missing',
    `datanode: ${unserved}`,
  ]);
});

test('a peer that fails in several groups is named once for each outage', () => {
  const { raft, fail, wait } = setUp();
  for (const _ of [1, 2]) {
    fail('A');
    fail('B');
    raft('info', 'A', 'a call has succeeded', REPLIED);
    assert.deepEqual(wait(), SILENT);
    fail('B');
    assert.deepEqual(wait(), []);
    raft('info', 'B', 'a call has succeeded', REPLIED);
  }
});

test('a failure is not reported if it ends, or this node follows, leaves or stops', () => {
  const { log, groups, raft, fail, wait } = setUp();
  const ends = [
    () => raft('info', 'A', 'a call has succeeded', REPLIED),
    () => raft('info', 'A', `follows ${PEER}, the leader of term 2`, { code: 'leader-followed' }),
    () => groups.delete('group-A'),
    () => log.close(),
  ];
  for (const end of ends) {
    groups.add('group-A');
    fail('A');
    end();
    assert.deepEqual(wait(), []);
  }
});

test('a long pause is logged once for all roles, and a short one is no warning', () => {
  const { log, clock, wait } = setUp();
  for (const pauseMs of [400, 3000]) {
    clock.ms += 5000;
    for (const role of ['om', 'scm']) log.log('warn', `${role}: ${SELF}: ${pauseMs}`, { pauseMs });
  }
  assert.deepEqual(wait(), ['3000']);
});
