/**
 * Decides from the nodes' views of their links which voter of a group should lead. Pure.
 *
 * A leader gives way only to a voter that is known to do better. A node that is down, or too busy
 * to reply, is equally bad for all others, and so moves no leadership.
 */
import type { LeaderAdvice } from 'kontiki/internal';
import { BROKEN_MS, PROBE_EVERY_MS, type ProbedPort, shortIdOf, type View } from './link.js';

export interface Group {
  readonly selfId: string;
  readonly voterIds: readonly string[];
  /** The group's Raft port. It counts besides the control port. */
  readonly port: ProbedPort;
  /** The recent views, by node id. A node of release 0.4.0 has none. */
  readonly views: ReadonlyMap<string, View>;
}

export interface Choice extends LeaderAdvice {
  /** Why this node should not lead. */
  readonly reason?: 'cut-off' | 'unreachable' | 'slow' | 'zone' | 'beside-om';
}

/** Both directions of a link together. */
interface Pair {
  readonly isBroken: boolean;
  readonly isSlow: boolean;
  /** Whether the link works, and has done so for a while. */
  readonly isSteady: boolean;
  readonly isFast: boolean;
  readonly heardAtMs: number;
}

/** Two nodes notice the end of a third up to one interval apart. */
const LATER_MS = 1.5 * PROBE_EVERY_MS;

function pairOf({ views, port }: Group, one: string, other: string): Pair {
  const directions = [[one, other] as const, [other, one] as const].flatMap(([from, to]) => {
    const view = views.get(from);
    const link = view?.links.get(shortIdOf(to));
    if (view === undefined || link === undefined) return [];
    const silentMs = Math.max(link.silentMs.control ?? 0, link.silentMs[port] ?? 0);
    return [{ quality: link.quality, silentMs, heardAtMs: view.atMs - silentMs }];
  });
  const isBroken = directions.some(({ silentMs }) => silentMs >= BROKEN_MS);
  const isSteady =
    directions.length > 0 && !isBroken && directions.every(({ quality }) => quality !== 'unsteady');
  return {
    isBroken,
    isSlow: directions.some(({ quality }) => quality === 'slow'),
    isSteady,
    isFast: isSteady && directions.every(({ quality }) => quality === 'sound'),
    heardAtMs: Math.min(...directions.map(({ heardAtMs }) => heardAtMs)),
  };
}

const outlasts = (good: Pair, broken: Pair): boolean =>
  good.isSteady && broken.isBroken && good.heardAtMs > broken.heardAtMs + LATER_MS;

/** How many more voters `candidate` reaches than `leader`, and how many more it reaches fast. */
function advantageOf(group: Group, candidate: string, leader: string) {
  const advantage = { reach: 0, speed: 0 };
  for (const id of group.voterIds) {
    if (id === candidate || id === leader) continue;
    const [theirs, ours] = [pairOf(group, candidate, id), pairOf(group, leader, id)];
    if (outlasts(theirs, ours)) advantage.reach++;
    else if (!theirs.isSteady && !ours.isBroken) advantage.reach--;
    else if (theirs.isFast && ours.isSlow) advantage.speed++;
    else if (theirs.isSlow && !ours.isSlow) advantage.speed--;
  }
  return advantage;
}

/** Whether `id` reaches no majority of the voters, while other voters form one without it. */
function isCutOff(group: Group, id: string): boolean {
  const others = group.voterIds.filter((one) => one !== id);
  const isMajority = (count: number): boolean => 2 * count > group.voterIds.length;
  const lost = others.filter((one) => pairOf(group, id, one).isBroken);
  if (isMajority(group.voterIds.length - lost.length)) return false;
  return others.some((candidate) => {
    const reached = others.filter(
      (one) => one !== candidate && pairOf(group, candidate, one).isSteady,
    );
    return (
      isMajority(1 + reached.length) &&
      reached.some((one) => outlasts(pairOf(group, candidate, one), pairOf(group, id, one)))
    );
  });
}

/** Whether this node has no working link left, while a link between two of its peers works. */
export function isIsolated(group: Group): boolean {
  const { selfId } = group;
  const peers = group.voterIds.filter((id) => id !== selfId);
  if (!peers.every((id) => pairOf(group, selfId, id).isBroken)) return false;
  return peers.some((one) =>
    peers.some((other) => outlasts(pairOf(group, one, other), pairOf(group, selfId, other))),
  );
}

/**
 * Whether a node that was isolated is no longer: one of its links works in both directions, or the
 * links between its peers have failed too. Peers that are merely busy do not end the isolation.
 * `hasAllViews` is false if views may be missing only because this process was paused.
 */
export function hasRejoined(group: Group, hasAllViews: boolean): boolean {
  const { selfId, views } = group;
  const peers = group.voterIds.filter((id) => id !== selfId);
  const works = (id: string): boolean =>
    (hasAllViews || views.has(id)) && !pairOf(group, selfId, id).isBroken;
  const isAlone = (id: string): boolean =>
    peers.every((other) => other === id || pairOf(group, id, other).isBroken);
  return peers.some(works) || peers.every(isAlone);
}

/** The voter that should take over if `leader` leads, and why. */
function successorOf(group: Group, leader: string, besideId?: string): Omit<Choice, 'avoided'> {
  const isPreferred = (id: string): boolean => group.views.get(id)?.isPreferred === true;
  const candidates = group.voterIds
    .filter((id) => id !== leader && group.views.has(id))
    .map((id) => ({ id, ...advantageOf(group, id, leader), pair: pairOf(group, id, leader) }))
    .sort((a, b) => b.reach - a.reach || Number(isPreferred(b.id)) - Number(isPreferred(a.id)));
  const [best] = candidates;
  if (best !== undefined && best.reach > 0) return { successor: best.id, reason: 'unreachable' };
  const equals = candidates.filter(({ reach, pair }) => reach === 0 && pair.isSteady);
  const faster = equals.find(({ speed }) => speed > 0);
  if (faster !== undefined) return { successor: faster.id, reason: 'slow' };
  const sound = equals.filter(({ speed, pair }) => speed === 0 && !pair.isSlow).map(({ id }) => id);
  const inZone = sound.filter(isPreferred);
  const wanted = isPreferred(leader) || inZone.length > 0 ? inZone : sound;
  if (besideId !== undefined && wanted.includes(besideId)) {
    return { successor: besideId, reason: 'beside-om' };
  }
  const [preferred] = isPreferred(leader) ? [] : inZone;
  return preferred === undefined ? {} : { successor: preferred, reason: 'zone' };
}

/** `besideId` is the node that should lead if nothing speaks against it. */
export function chooseLeader(group: Group, besideId?: string): Choice {
  const { selfId, voterIds } = group;
  const isAvoided = (id: string): boolean =>
    (id !== selfId && pairOf(group, selfId, id).isBroken) ||
    successorOf(group, id).successor !== undefined;
  const avoided = voterIds.filter(isAvoided);
  if (isCutOff(group, selfId)) return { avoided, isCutOff: true, reason: 'cut-off' };
  return { avoided, ...successorOf(group, selfId, besideId) };
}

/**
 * Whether only the Raft port of the other voters replies to this node. No views arrive then, so
 * nothing shows whether another voter would do better.
 */
export function isBlind({ selfId, voterIds, port, views }: Group): boolean {
  const others = voterIds.filter((id) => id !== selfId);
  const links = others.map((id) => views.get(selfId)?.links.get(shortIdOf(id))?.silentMs ?? {});
  return (
    others.length >= 2 &&
    others.every((id) => !views.has(id)) &&
    links.every(({ control = 0, [port]: raft = control }) => control >= raft + BROKEN_MS)
  );
}
