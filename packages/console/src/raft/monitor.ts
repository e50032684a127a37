import { setTimeout as sleep } from 'node:timers/promises';
import { type Logger, NULL_LOGGER, type RaftClientOptions } from 'kontiki';
import { ClusterSurveyor, type ServerView } from 'kontiki/inspect';
import type { GroupHealth, GroupList, GroupReport } from '../api/raft.js';
import { ConsoleError, messageOf } from '../errors.js';
import type { RaftConsoleOptions } from '../options.js';
import { type Freshness, GroupHistory } from './group-history.js';
import { Timeline } from './timeline.js';

const ROUND_MS = 1000;
/** Besides those that someone is looking at. */
const GROUPS_PER_ROUND = 100;
const SURVEYS_AT_ONCE = 16;
const WATCHED_FOR_MS = 5000;
const HEALTH_ORDER: readonly GroupHealth[] = ['error', 'warning', 'unknown', 'healthy'];

export interface GroupQuery {
  /** Part of the id of a group, or of one of its members. */
  readonly search: string;
  readonly offset: number;
  readonly limit: number;
}

export type Connection = Pick<RaftClientOptions, 'tls' | 'properties' | 'logger'>;

/** Surveys all groups in turn, at a bounded rate, however many browsers are open. */
export class Monitor {
  readonly timeline = new Timeline();
  readonly connection: Connection;
  readonly #surveyor: ClusterSurveyor;
  readonly #logger: Logger;
  readonly #timeoutMs: number;
  readonly #groups = new Map<string, GroupHistory>();
  readonly #watchedUntilMs = new Map<GroupHistory, number>();
  readonly #silentSinceMs = new Map<string, number>();
  readonly #stopping = new AbortController();
  #servers: readonly ServerView[] | undefined;
  #loops: Promise<unknown> | undefined;

  constructor({ peers, tls, properties, logger, timeoutMs = 3000 }: RaftConsoleOptions) {
    this.connection = { ...(tls && { tls }), ...(properties && { properties }) };
    this.#surveyor = new ClusterSurveyor({ ...this.connection, peers, timeoutMs });
    this.#logger = logger ?? NULL_LOGGER;
    this.#timeoutMs = timeoutMs;
  }

  /** The two loops are independent, so that a frozen server does not hold up the surveys. */
  start(): void {
    const discovered = this.#attempt(() => this.#discover());
    this.#loops = discovered.then(() =>
      Promise.all([this.#repeat(() => this.#discover()), this.#repeat(() => this.#surveyRound())]),
    );
  }

  async close(): Promise<void> {
    this.#stopping.abort();
    await this.#surveyor[Symbol.asyncDispose]();
    await this.#loops;
  }

  list({ search, offset, limit }: GroupQuery): GroupList {
    const freshness = this.#freshness();
    const all = [...this.#groups.values()].map((group) => group.summary(freshness));
    const counts = { error: 0, warning: 0, unknown: 0, healthy: 0 };
    for (const { health } of all) counts[health]++;
    const current = all.filter(({ health }) => health !== 'unknown');
    const has = ({ id }: { id: string }) => id.toLowerCase().includes(search.toLowerCase());
    const rank = (health: GroupHealth) => HEALTH_ORDER.indexOf(health);
    const matches = all
      .filter((group) => has(group) || group.members.some(has))
      .sort((a, b) => rank(a.health) - rank(b.health) || (a.id < b.id ? -1 : 1));
    const servers = (this.#servers ?? []).map(({ peer, groups, reason }) => ({
      id: peer.id,
      address: peer.address,
      error: reason ?? null,
      groups: groups.length,
      leaderships: current.filter(({ leader }) => leader === peer.id).length,
    }));
    return {
      isReady: this.#servers !== undefined,
      counts,
      commitsPerSecond: current.reduce((sum, group) => sum + (group.commitsPerSecond ?? 0), 0),
      servers: servers.sort((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true })),
      matches: matches.length,
      groups: matches.slice(offset, offset + limit),
    };
  }

  /** Also has the group surveyed in every round, for a while. */
  report(id: string): GroupReport {
    const group = this.group(id);
    this.#watchedUntilMs.set(group, performance.now() + WATCHED_FOR_MS);
    return group.report(this.#freshness());
  }

  group(id: string): GroupHistory {
    const group = this.#groups.get(id.toLowerCase());
    if (group !== undefined) return group;
    throw new ConsoleError('NotFound', 'No server lists this group. Choose one from the list.');
  }

  async refresh(group: GroupHistory): Promise<void> {
    const survey = await this.#surveyor.survey(group.id);
    if (survey !== undefined && !this.#stopping.signal.aborted) group.record(survey);
  }

  /** A survey may miss its turn twice, and wait for a timeout and a connection test. */
  #freshness(): Freshness {
    const rounds = Math.ceil(this.#groups.size / GROUPS_PER_ROUND);
    const maxAgeMs = 3 * rounds * ROUND_MS + 2 * this.#timeoutMs;
    return { maxAgeMs, silentSinceMs: this.#silentSinceMs };
  }

  async #attempt(step: () => Promise<void>): Promise<void> {
    try {
      await step();
    } catch (error) {
      if (this.#stopping.signal.aborted) return;
      this.#logger.log('error', `a survey failed: ${messageOf(error)}`, { error });
    }
  }

  async #repeat(step: () => Promise<void>): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      // It rejects only when it is aborted, which ends the loop.
      const pause = sleep(ROUND_MS, undefined, { signal }).catch(() => undefined);
      await Promise.all([this.#attempt(step), pause]);
    }
  }

  async #discover(): Promise<void> {
    const servers = await this.#surveyor.discover();
    for (const { peer, silence } of servers) {
      const wasSilent = this.#silentSinceMs.has(peer.address);
      if (wasSilent === (silence !== undefined)) continue;
      if (wasSilent) this.#silentSinceMs.delete(peer.address);
      else this.#silentSinceMs.set(peer.address, performance.now());
      const what = wasSilent ? 'replies again' : 'does not reply';
      const text = `${peer.id} at ${peer.address} ${what}`;
      this.timeline.add(null, { kind: wasSilent ? 'up' : 'down', text });
    }
    const found = new Map(this.#surveyor.groups.map((id) => [id.uuid, id]));
    for (const [uuid, group] of this.#groups) {
      if (found.has(uuid)) continue;
      group.note({ kind: 'membership', text: 'The group was removed' });
      this.#groups.delete(uuid);
    }
    for (const [uuid, id] of found) {
      if (!this.#groups.has(uuid)) this.#groups.set(uuid, new GroupHistory(id, this.timeline));
    }
    this.#servers = servers;
  }

  async #surveyRound(): Promise<void> {
    for (const [group, untilMs] of this.#watchedUntilMs) {
      if (untilMs < performance.now()) this.#watchedUntilMs.delete(group);
    }
    const oldest = [...this.#groups.values()]
      .sort((a, b) => (a.survey?.atMs ?? 0) - (b.survey?.atMs ?? 0))
      .slice(0, GROUPS_PER_ROUND);
    const queue = new Set([...this.#watchedUntilMs.keys(), ...oldest]).values();
    const work = async (): Promise<void> => {
      for (const group of queue) await this.#attempt(() => this.refresh(group));
    };
    await Promise.all(Array.from({ length: SURVEYS_AT_ONCE }, work));
  }
}
