import type { RaftGroupId } from 'kontiki';
import {
  configurationOf,
  diagnose,
  ratesBetween,
  recent,
  type Survey,
  statusOf,
} from 'kontiki/inspect';
import type { Finding } from '../api/common.js';
import type {
  ClusterEvent,
  GroupHealth,
  GroupReport,
  GroupSample,
  GroupSummary,
  MemberReport,
} from '../api/raft.js';
import type { NewEvent, Timeline } from './timeline.js';

const MAX_SAMPLES = 300;
const MAX_EVENTS = 100;
/** Latency is judged over at least this time, so that findings do not flicker. */
const WINDOW_MS = 10_000;

interface State {
  readonly survey: Survey;
  readonly leader: MemberReport | undefined;
  readonly members: readonly MemberReport[];
  readonly findings: readonly Finding[];
}

/** What tells whether a survey still describes the group. */
export interface Freshness {
  readonly maxAgeMs: number;
  /** The addresses of the servers that have stopped replying, each with the time since when. */
  readonly silentSinceMs: ReadonlyMap<string, number>;
}

/** The latest survey of one group, and what the earlier ones showed. */
export class GroupHistory {
  readonly id: RaftGroupId;
  readonly #timeline: Timeline;
  readonly #samples: GroupSample[] = [];
  readonly #events: ClusterEvent[] = [];
  #state: State | undefined;
  #baselines: readonly [older: Survey, newer: Survey] | undefined;

  constructor(id: RaftGroupId, timeline: Timeline) {
    this.id = id;
    this.#timeline = timeline;
  }

  get survey(): Survey | undefined {
    return this.#state?.survey;
  }

  record(survey: Survey): void {
    const before = this.#state;
    const status = statusOf(survey);
    const listeners = configurationOf(survey)[0]?.listeners ?? [];
    const members = status.members.map((member, index) => ({
      ...member,
      follows: survey.members[index]?.info?.role.followerInfo?.leader.peer?.id ?? null,
      isListener: listeners.some(({ id }) => id === member.id),
    }));
    const leader = members.find(({ id }) => id === status.leader);
    this.#baselines ??= [survey, survey];
    const [, newer] = this.#baselines;
    if (survey.atMs - newer.atMs >= WINDOW_MS) this.#baselines = [newer, survey];
    // Otherwise one slow fsync at its start would mark an idle group forever.
    const findings = diagnose(recent(this.#baselines[0], survey, { idle: 'empty' }));
    const now = { survey, leader, members, findings };
    this.#state = now;
    if (this.#samples.push(sampleOf(before, now)) > MAX_SAMPLES) this.#samples.shift();
    for (const event of changesBetween(before, now)) this.note(event);
  }

  note(event: NewEvent): void {
    // The cluster's timeline has one entry for a server that is down, not one for each group.
    const isLocal = event.kind === 'down' || event.kind === 'up';
    const stamped = this.#timeline[isLocal ? 'stamp' : 'add'](this.id.uuid, event);
    if (this.#events.push(stamped) > MAX_EVENTS) this.#events.shift();
  }

  summary(freshness: Freshness): GroupSummary {
    const state = this.#state;
    const sample = this.#samples.at(-1);
    return {
      id: this.id.uuid,
      health: state === undefined ? 'unknown' : healthOf(state, freshness),
      ageMs: state === undefined ? null : Math.round(performance.now() - state.survey.atMs),
      leader: state?.leader?.id ?? null,
      term: state?.leader?.term ?? null,
      members: state?.members.map(({ id, role }) => ({ id, role })) ?? [],
      lag: sample?.lag ?? null,
      commitsPerSecond: sample?.commitsPerSecond ?? null,
    };
  }

  report(freshness: Freshness): GroupReport {
    return {
      ...this.summary(freshness),
      members: this.#state?.members ?? [],
      findings: this.#state?.findings ?? [],
      samples: this.#samples,
      events: this.#events.toReversed(),
    };
  }
}

function healthOf({ survey, members, findings }: State, freshness: Freshness): GroupHealth {
  const isOutdated = ({ address, role }: MemberReport) =>
    role !== null && (freshness.silentSinceMs.get(address) ?? 0) > survey.atMs;
  if (performance.now() - survey.atMs > freshness.maxAgeMs || members.some(isOutdated)) {
    return 'unknown';
  }
  return findings[0]?.severity ?? 'healthy';
}

function sampleOf(before: State | undefined, now: State): GroupSample {
  const rates = before && ratesBetween(before.survey, now.survey);
  const ofLeader = rates?.members.find(({ id }) => id === now.leader?.id);
  const [from = null, to = null] = [before?.leader?.commitIndex, now.leader?.commitIndex];
  const isMeasured = rates !== undefined && rates.seconds > 0 && from !== null && to !== null;
  const lags = now.members.flatMap(({ lag }) => lag ?? []);
  return {
    atMs: Date.now(),
    commitsPerSecond: isMeasured ? Math.max(0, to - from) / rates.seconds : null,
    writeMs: ofLeader?.writeMs ?? null,
    syncMs: ofLeader?.syncMs ?? null,
    lag: lags.length === 0 ? null : Math.max(...lags),
  };
}

function* changesBetween(before: State | undefined, now: State): Generator<NewEvent> {
  const { leader } = now;
  if (before === undefined) {
    if (leader === undefined) yield { kind: 'noLeader', text: 'There is no leader' };
    return;
  }
  for (const member of now.members) {
    const { id, role, isListener } = member;
    const earlier = before.members.find((one) => one.id === id);
    const kind = isListener ? 'listener' : 'voter';
    if (earlier === undefined) {
      yield { kind: 'membership', text: `${id} joined as a ${kind}` };
    } else if (earlier.role !== null && role === null) {
      yield { kind: 'down', text: `${id} stopped replying` };
    } else if (earlier.role === null && role !== null) {
      yield { kind: 'up', text: `${id} replies again` };
    } else if (role !== null && earlier.isListener !== isListener) {
      yield { kind: 'membership', text: `${id} became a ${kind}` };
    }
  }
  for (const { id } of before.members) {
    if (now.members.some((member) => member.id === id)) continue;
    yield { kind: 'membership', text: `${id} left the group` };
  }
  if (leader?.id === before.leader?.id && leader?.term === before.leader?.term) return;
  yield leader === undefined
    ? { kind: 'noLeader', text: 'There is no leader' }
    : { kind: 'election', text: `${leader.id} became leader in term ${leader.term}` };
}
