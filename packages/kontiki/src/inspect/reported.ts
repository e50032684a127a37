/** What members report of each other's code and state. It also covers members that are down. */
import type { Finding } from './finding.js';
import { leaderOf, type MemberView, type Survey } from './survey.js';

const notesOf = (member: MemberView | undefined) => member?.info?.diagnostics?.notes ?? {};

/** The entry of the last comparison, or -1. Undefined for a member that sends no reports. */
export function comparedIndexOf(member: MemberView | undefined): number | undefined {
  return member?.info?.diagnostics?.values['comparedIndex'];
}

/** The member with the latest knowledge: the leader, if it reports. */
function bestInformed(survey: Survey): MemberView | undefined {
  const leader = leaderOf(survey);
  if (comparedIndexOf(leader) !== undefined) return leader;
  return survey.members.toSorted(
    (a, b) => (comparedIndexOf(b) ?? -2) - (comparedIndexOf(a) ?? -2),
  )[0];
}

/** What a member runs, or ran when it last reported. */
export function codeOf(survey: Survey, member: MemberView): string | undefined {
  return notesOf(member.info === undefined ? bestInformed(survey) : member)[
    `runs.${member.peer.id}`
  ];
}

/** `outvoted` or `disputed` for a member whose state differs. */
export function differenceOf(survey: Survey, id: string): string | undefined {
  return notesOf(bestInformed(survey))[`state.${id}`];
}

const SAME_CODE = 'make sure that all members run the same, deterministic code. Then';

export function stateFindings(survey: Survey): Finding[] {
  return survey.members.flatMap(({ peer: { id } }): Finding[] => {
    const difference = differenceOf(survey, id);
    if (difference === undefined) return [];
    const base = { severity: 'error', cause: 'stateDiffers', member: id } as const;
    const notes = notesOf(bestInformed(survey));
    const [entry, name, serving] = [`outcome.${id}`, `command.${id}`, 'serving'].map(
      (key) => notes[key],
    );
    const named = name === undefined ? '' : ` (${name})`;
    const cause =
      entry === undefined ? '' : `entry ${entry}${named} had another outcome there, so `;
    if (difference === 'outvoted') {
      const what = `the state of ${id} differs from that of the majority`;
      return [{ ...base, what, next: `${cause}${SAME_CODE} run \`kontiki member resync ${id}\`` }];
    }
    const what = `the state of ${id} differs from that of others, and no state has a majority`;
    const command = `\`kontiki member resync ${id} --from MEMBER\``;
    const choice = `choose the state to keep, and unless it is this one, run ${command}`;
    const seen = serving === undefined ? '' : `. Clients have seen the state of ${serving}`;
    return [{ ...base, what, next: `${cause}${SAME_CODE} ${choice}${seen}` }];
  });
}

/** Only a leader tries a migration, so the failure that another member remembers is outdated. */
export function migrationFinding(member: MemberView): Finding | undefined {
  const failure = notesOf(member)['migration'];
  if (failure === undefined || member.info?.role?.leaderInfo === undefined) return undefined;
  return {
    severity: 'error',
    cause: 'error',
    member: null,
    what: `the group still runs its old version: ${failure}`,
    next: 'correct the data or the migration, or roll the release back',
  };
}

export function stallFinding(member: MemberView): Finding | undefined {
  const stall = notesOf(member)['stall'];
  if (stall === undefined) return undefined;
  const { id } = member.peer;
  return {
    severity: 'error',
    cause: 'stalled',
    member: id,
    what: `${id} makes no progress: ${stall}`,
    next: 'check the disks, and what the state machine waits for; restart it if it stays stuck',
  };
}
