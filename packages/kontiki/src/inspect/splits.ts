import type { Finding } from './finding.js';
import type { MemberView, Survey } from './survey.js';

/** The established identity of a member's group; undefined if it has none or reports none. */
function identityOf({ info }: MemberView): string | undefined {
  return info?.diagnostics?.notes['identity'];
}

/** Members whose identity differs from the most common one. */
function identityFindings({ members }: Survey): Finding[] {
  const known = members.filter((member) => identityOf(member) !== undefined);
  const sameAs = (member: MemberView) =>
    known.filter((one) => identityOf(one) === identityOf(member));
  const [reference] = known.toSorted((a, b) => sameAs(b).length - sameAs(a).length);
  if (reference === undefined) return [];
  const most = sameAs(reference);
  const names = most.map(({ peer }) => peer.id).join(', ');
  return known
    .filter((member) => !most.includes(member))
    .map((member) => ({
      severity: 'error',
      cause: 'splitGroup',
      member: member.peer.id,
      what:
        `${member.peer.id} has a different history than ${names}: its identity is ` +
        `${identityOf(member)}, not ${identityOf(reference)}`,
      next:
        'if these are separate installations, fix the addresses; otherwise decide whose data to ' +
        'keep, stop the other members, move their storage directories away, start them with ' +
        '--join, and add those that the group does not list (`kontiki member add`)',
    }));
}

/** Servers that a member refuses or is refused by. They need not be among the surveyed peers. */
function refusalFindings({ peer, info }: MemberView): Finding[] {
  return Object.entries(info?.diagnostics?.notes ?? {})
    .filter(([name]) => name.startsWith('refused.'))
    .map(([, text]) => {
      const [what = text, ...next] = text.split('; ');
      return {
        severity: 'error',
        cause: 'splitGroup',
        member: peer.id,
        what: `${peer.id} is in contact with another group: ${what}`,
        next: next.join('; '),
      };
    });
}

/** Two histories under one group id. */
export function splitFindings(survey: Survey): Finding[] {
  return [...identityFindings(survey), ...survey.members.flatMap(refusalFindings)];
}
