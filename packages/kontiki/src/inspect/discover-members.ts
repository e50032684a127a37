import type { RaftPeer } from '../protocol/peer.js';
import {
  configurationOf,
  type MemberView,
  type Survey,
  Surveyor,
  type SurveyorOptions,
} from './survey.js';

/**
 * Opens a surveyor of all members. The given peers that reply name the other members, and supply
 * the ids where only addresses were given.
 */
export async function discoverMembers(options: SurveyorOptions): Promise<Surveyor> {
  await using seeds = new Surveyor(options);
  return new Surveyor({ ...options, peers: namedMembers(await seeds.survey()) });
}

/** The members with the ids that they report, at the addresses that are known to work. */
export function namedMembers(survey: Survey): RaftPeer[] {
  const sets = configurationOf(survey);
  const members = sets.flatMap(({ voters, listeners }) => [...voters, ...listeners]);
  // A member that was silent at its own address may reply at one that was given without an id.
  const repliesElsewhere = ({ peer, info }: MemberView) =>
    info === undefined && survey.members.some((other) => other.info?.role.self.id === peer.id);
  const all = survey.members
    .filter((view) => !repliesElsewhere(view))
    .map((view) => named(view, members));
  for (const member of members) {
    if (!all.some(({ id }) => id === member.id)) all.push(member);
  }
  return all;
}

function named({ peer, info }: MemberView, members: readonly RaftPeer[]): RaftPeer {
  const id = info?.role.self.id ?? members.find(({ address }) => address === peer.address)?.id;
  return id === undefined ? peer : { ...peer, id };
}
