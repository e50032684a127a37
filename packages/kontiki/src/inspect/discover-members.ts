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
  const all = survey.members.map((view) => named(view, members));
  for (const member of members) {
    if (!all.some(({ id }) => id === member.id)) all.push(member);
  }
  return all;
}

function named({ peer, info }: MemberView, members: readonly RaftPeer[]): RaftPeer {
  const id = info?.role.self.id ?? members.find(({ address }) => address === peer.address)?.id;
  return id === undefined ? peer : { ...peer, id };
}
