import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MemberKind } from '../members.js';
import { MixedCluster } from '../mixed-cluster.js';
import { type Exchange, messagesOf } from './exchange.js';
import type { Value } from './messages.js';
import { valueAt } from './normal-form.js';
import { RecordingProxy } from './recording-proxy.js';
import { BETWEEN, ledTerms } from './server-calls.js';
import { DisturbedError, undisturbed } from './undisturbed.js';

/** Leads first, and again in the end. */
const FIRST = 'm0';
/** Leads in between. */
const SECOND = 'm1';
/** Always follows. */
const FOLLOWER = 'm2';

/** Only the first member campaigns on its own, however busy the machine is. */
const TIMEOUTS = {
  'raft.server.rpc.timeout.min': '4s',
  'raft.server.rpc.timeout.max': '5s',
  'raft.server.rpc.request.timeout': '20s',
};
const SLOW_AT_FIRST = {
  'raft.server.rpc.first-election.timeout.min': '5min',
  'raft.server.rpc.first-election.timeout.max': '6min',
};

const PROPERTIES = {
  ...TIMEOUTS,
  // The timing of metadata entries would make indices differ from run to run.
  'raft.server.log.log-metadata.enabled': 'false',
  'raft.server.log.segment.size.max': '4KB',
  'raft.server.log.preallocated.size': '4KB',
  'raft.server.log.purge.upto.snapshot.index': 'true',
  'raft.server.log.purge.gap': '1',
  'raft.server.log.appender.snapshot.chunk.size.max': '4KB',
};

/** At the start, by the transfer, and after the crash. */
const LEADERS = 3;
const LOST_WRITES = 3;
const PURGED_WRITES = 60;
const PURGE_MS = 60_000;

/** The phases of a run, in order. */
export const SERVER_PHASES = [
  'election',
  'writes',
  'silence',
  'read at a follower',
  'transfer',
  'write to the next leader',
  'election after a crash',
  'conflict',
  'snapshot',
] as const;

export type ServerPhase = (typeof SERVER_PHASES)[number];

export interface ServerRun {
  readonly proxy: RecordingProxy;
  readonly names: ReadonlyMap<string, string>;
}

/** Whether the exchange has a heartbeat of this phase that got a reply. */
function hasHeartbeat({ method, events }: Exchange, phase: string): boolean {
  if (method !== 'appendEntries') return false;
  const sent = events.findIndex(
    (event) =>
      event.kind === 'message' &&
      event.side === 'client' &&
      event.phase === phase &&
      valueAt(event.value, 'entries') === undefined,
  );
  const later = sent < 0 ? [] : events.slice(sent);
  return later.some((event) => event.kind === 'message' && event.side === 'server');
}

/** In these phases, the leader sends each new entry to both followers at once. */
const WITH_BOTH: readonly string[] = ['election', 'writes', 'transfer', 'write to the next leader'];

/** Whether the other follower had already confirmed an entry when this one was sent it. */
function hasLateEntry({ method, events }: Exchange): boolean {
  if (method !== 'appendEntries') return false;
  return events.some((event) => {
    if (event.kind !== 'message' || !WITH_BOTH.includes(event.phase)) return false;
    const [first] = (valueAt(event.value, 'entries') ?? []) as readonly Value[];
    const committed = Number(valueAt(event.value, 'leaderCommit') ?? 0);
    // Messages omit 0, so the entry 0 has no index and is never late.
    return first !== undefined && committed >= Number(valueAt(first, 'index'));
  });
}

/** False while a snapshot is sent. */
function isOver({ method, events }: Exchange): boolean {
  return (
    method !== 'installSnapshot' ||
    events.some(({ kind, side }) => kind === 'reset' || (kind === 'end' && side === 'server'))
  );
}

/** The traffic of the open streams, in readable form. */
function openStreams(exchanges: readonly Exchange[]): string {
  return exchanges
    .filter((exchange) => !isOver(exchange))
    .map(({ method, server, events }) => {
      const passed = events.map(({ phase, side, kind }) => `${phase}: ${kind} of the ${side}`);
      return `${method} to ${server}: ${passed.join(', ')}`;
    })
    .join('\n');
}

class Script {
  readonly #cluster: MixedCluster;
  readonly #proxy: RecordingProxy;

  constructor(cluster: MixedCluster, proxy: RecordingProxy) {
    this.#cluster = cluster;
    this.#proxy = proxy;
  }

  async run(): Promise<void> {
    // The other members are running by the time the first one requests their votes.
    this.#begin('election');
    await this.#startFirst();
    this.#begin('writes');
    await this.#write(FIRST, ['first', 'INCREMENT', 'DATA:beside the log']);
    this.#begin('silence');
    await this.#untilHeartbeats([SECOND, FOLLOWER]);
    await this.#transferAndRead();
    await this.#conflict();
    await this.#snapshot();
  }

  #begin(phase: ServerPhase | typeof BETWEEN): void {
    this.#proxy.phase = phase;
  }

  async #startFirst(): Promise<void> {
    await this.#cluster.member(FIRST).start();
    const leader = await this.#cluster.waitForLeader();
    if (leader !== FIRST) throw new DisturbedError(`${leader} leads`);
    await this.#cluster.waitForAgreement();
  }

  /** Writes sequentially; each write reaches all members before the next. */
  async #write(leader: string, texts: readonly string[]): Promise<void> {
    const client = await this.#cluster.client('kontiki', leader);
    for (const text of texts) {
      await client.call('send', { text });
      await this.#cluster.waitForAgreement();
    }
    await client.end();
  }

  async #untilHeartbeats(servers: readonly string[]): Promise<void> {
    const { exchanges, phase } = this.#proxy;
    await this.#cluster.waitFor(
      'heartbeats',
      () =>
        servers.every((id) =>
          exchanges.some((exchange) => exchange.server === id && hasHeartbeat(exchange, phase)),
        ) || undefined,
    );
  }

  async #transferAndRead(): Promise<void> {
    const client = await this.#cluster.client('kontiki', FIRST);
    this.#begin('read at a follower');
    await client.call('read', { text: 'GET', server: FOLLOWER });
    this.#begin('transfer');
    await client.call('transfer', { server: SECOND, timeoutMs: 30_000 });
    await this.#cluster.waitForLeader();
    await this.#cluster.waitForAgreement();
    await client.end();
    this.#begin('write to the next leader');
    await this.#write(SECOND, ['second']);
  }

  /** The second leader has unreplicated entries, and comes back to a new leader. */
  async #conflict(): Promise<void> {
    this.#begin(BETWEEN);
    const cluster = this.#cluster;
    const client = await cluster.client('kontiki', SECOND);
    const { lastIndex } = await cluster.waitForAgreement();
    // Connect first: without its followers, the leader soon steps down.
    await client.call('read', { text: 'GET' });
    await Promise.all([FIRST, FOLLOWER].map((id) => cluster.member(id).kill()));
    const lost = Promise.allSettled([client.sendMany('lost', LOST_WRITES)]);
    await cluster.waitFor('entries at the old leader', (infos) => {
      return (infos.get(SECOND)?.lastIndex ?? 0) >= lastIndex + LOST_WRITES || undefined;
    });
    await client.close();
    await lost;
    await cluster.member(SECOND).kill();
    this.#begin('election after a crash');
    await cluster.member(FOLLOWER).start();
    await this.#startFirst();
    this.#begin('conflict');
    await cluster.member(SECOND).start();
    await cluster.waitForLeader();
    await cluster.waitForAgreement();
  }

  /** A follower comes back after the entries that it needs were purged. */
  async #snapshot(): Promise<void> {
    this.#begin(BETWEEN);
    const cluster = this.#cluster;
    const { lastIndex } = await cluster.waitForAgreement();
    await cluster.member(FOLLOWER).kill();
    const client = await cluster.client('kontiki', FIRST);
    await client.sendMany('x'.repeat(200), PURGED_WRITES);
    await cluster.waitForAgreement();
    await client.call('snapshot', { server: FIRST });
    await client.end();
    await this.#untilPurged(lastIndex);
    this.#begin('snapshot');
    await cluster.member(FOLLOWER).start();
    await cluster.waitForLeader();
    await cluster.waitForAgreement();
    // The reply to the last chunk comes after the snapshot is installed.
    const { exchanges } = this.#proxy;
    await cluster
      .waitFor('the end of the snapshot', () => exchanges.every(isOver) || undefined)
      .catch((cause) => {
        throw new Error(`still open:\n${openStreams(exchanges)}`, { cause });
      });
  }

  /** Waits until the log of the first member starts after this index. */
  async #untilPurged(index: number): Promise<void> {
    const { directory, group } = this.#cluster;
    const log = join(directory, FIRST, group.groupId.uuid, 'current');
    const untilMs = performance.now() + PURGE_MS;
    const isKept = (name: string) => Number(/^log_(?:inprogress_)?(\d+)/.exec(name)?.[1]) <= index;
    while (readdirSync(log).some(isKept)) {
      if (performance.now() > untilMs) throw new Error(`not purged: ${readdirSync(log).join()}`);
      await sleep(50);
    }
  }
}

/** The whole script with members m0, m1 and m2 of these kinds, recorded. */
export function runServerScript(kinds: readonly MemberKind[]): Promise<ServerRun> {
  return undisturbed(() => runOnce(kinds));
}

async function runOnce(kinds: readonly MemberKind[]): Promise<ServerRun> {
  const proxy = new RecordingProxy();
  await using cluster = await MixedCluster.start({
    kinds,
    proxy,
    ownProcesses: true,
    properties: PROPERTIES,
    ownProperties: { [SECOND]: SLOW_AT_FIRST, [FOLLOWER]: SLOW_AT_FIRST },
    startedLater: [FIRST],
  });
  await new Script(cluster, proxy).run();
  const led = ledTerms(
    proxy.exchanges
      .filter(({ method }) => method === 'appendEntries')
      .flatMap((exchange) => messagesOf(exchange, 'client').map((request) => ({ request }))),
  );
  if (led.length !== LEADERS) throw new DisturbedError(`there were leaders in terms ${led.join()}`);
  const late = proxy.exchanges.find(hasLateEntry);
  if (late) throw new DisturbedError(`${late.server} was sent an entry that was already committed`);
  await proxy.close();
  const { uuid } = cluster.group.groupId;
  const names = new Map([
    [uuid, 'GROUP'],
    [uuid.slice(-12).toUpperCase(), 'GROUP'],
    ...cluster.group.peers.map(({ id, address }) => [address, `address of ${id}`] as const),
  ]);
  return { proxy, names };
}
