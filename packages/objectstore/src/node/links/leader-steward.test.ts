import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Division, NULL_LOGGER } from 'kontiki';
import type { OwnGroup } from './groups.js';
import type { Choice } from './leader-choice.js';
import { LeaderSteward } from './leader-steward.js';
import { SLOW, SOUND, viewsOf } from './views.test-support.js';

function setUp() {
  const clock = { ms: 0, nowMs: () => clock.ms, wallTimeMs: () => clock.ms };
  const groupOf = (role: 'om' | 'scm', leaderId: string) => {
    const member = {
      leaderId,
      isLeader: leaderId === 'a',
      currentTerm: 1,
      advice: undefined as Choice | undefined,
      advise: (advice: Choice) => Object.assign(member, { advice }),
    };
    const voters = ['a', 'b', 'c'].map((id) => ({ id, address: `${id}:9854` }));
    const division = member as unknown as Division;
    return { member, group: { role, port: `${role}Raft`, division, voters } satisfies OwnGroup };
  };
  return {
    clock,
    groupOf,
    steward: new LeaderSteward({ nodeId: 'a', clock, logger: NULL_LOGGER }),
  };
}

test('the leader of the SCM follows a leader of the OM that has stayed for 15 s', () => {
  const { clock, groupOf, steward } = setUp();
  const [om, scm] = [groupOf('om', 'b'), groupOf('scm', 'a')];
  const successorAt = (ms: number) => {
    clock.ms = ms;
    steward.advise([om.group, scm.group], viewsOf({}));
    return scm.member.advice?.successor;
  };
  assert.equal(successorAt(0), undefined);
  om.member.leaderId = 'c';
  assert.deepEqual([10_000, 24_000, 25_000].map(successorAt), [undefined, undefined, 'c']);
});

test('a node whose links seem slow whenever it leads hands over less and less often', () => {
  const { clock, groupOf, steward } = setUp();
  const { member, group } = groupOf('om', 'a');
  const minutes = [];
  for (; clock.ms < 20 * 60_000; clock.ms += 1000) {
    steward.advise([group], viewsOf({ ab: SLOW, ac: SLOW }));
    if (member.advice?.successor === undefined) continue;
    minutes.push(clock.ms / 60_000);
    member.currentTerm += 2;
  }
  assert.deepEqual(minutes, [0, 1, 3, 7, 15]);
});

test('a leader that has given way for lack of control ports does not campaign first', () => {
  const { groupOf, steward } = setUp();
  const { member, group } = groupOf('om', 'a');
  const blind = { ...SOUND, silentMs: { control: 3000, omRaft: 0 } };
  const isCutOff = (change: object, link = blind) => {
    Object.assign(member, change);
    steward.advise([group], viewsOf({ ab: link, ac: link }, { unheard: ['b', 'c'] }));
    return member.advice?.isCutOff === true;
  };
  assert.deepEqual(
    [isCutOff({}), isCutOff({ isLeader: false }), isCutOff({}, SOUND)],
    [true, true, false],
  );
});
