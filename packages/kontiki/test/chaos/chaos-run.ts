import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { SeededRandom } from '#src/common/seeded-random.js';
import type { RaftGroup } from '#src/protocol/group.js';
import type { RaftPeerId } from '#src/protocol/ids.js';
import { nodeRuntime } from '#src/runtime/index.js';
import { eventually } from '#src/testing/eventually.js';
import {
  checkLinearizability,
  describeVerdict,
  HistoryRecorder,
  type KeyValueInput,
  type KeyValueOutput,
  keyValueModel,
} from '#src/testing/linearizability/index.js';
import { ProcessCluster } from '#src/testing/process/index.js';
import { DriveBed, whyNoDrives } from '../drives/bed.js';
import type { Drive } from '../drives/drive.js';
import type { ChaosHistory } from './client-process.js';
import { ClientProcesses } from './client-processes.js';
import { Writers } from './exactly-once/writers.js';
import { FaultyDisks } from './faulty-disk.js';
import { decodeReply, encodeJson, type ProcessState } from './key-value-machine.js';
import { Nemesis } from './nemesis.js';
import type { Profile } from './profiles.js';
import { FaultyNetwork } from './proxy.js';
import { addSideGroups, SideWriters } from './side-groups.js';

export interface ChaosOptions {
  readonly profile: Profile;
  readonly minutes: number;
  readonly members: number;
  readonly seed: number;
  readonly tls: boolean;
  /** The last part continues until the run reaches these counts. */
  readonly atLeast: { readonly serverFaults: number; readonly writes: number };
  /** Throws if a disk that loses unsynced writes is not available. */
  readonly requiresLossyDisk?: boolean;
  readonly onPart: (part: ChaosPart) => void;
  /** Called for each feature that this system lacks, with the reason. */
  readonly onSkipped: (what: string, why: string) => void;
}

/** The result of one part of a run, about a minute long. */
export interface ChaosPart {
  readonly answered: number;
  readonly unknown: number;
  readonly failed: number;
  /** Acknowledged writes of the exactly-once check. */
  readonly records: number;
  /** Fault counts since the start, by kind. */
  readonly faults: ReadonlyMap<string, number>;
  /** The state of each server's process when idle. */
  readonly states: ReadonlyMap<RaftPeerId, ProcessState>;
  /** Empty if no problem was found. */
  readonly findings: readonly string[];
  /** Where the files of a failed run are. */
  readonly directory: string;
}

const pathOf = (module: string): string => fileURLToPath(new URL(module, import.meta.url));
/** Large enough to count as bulk traffic. */
const PADDING_BYTES = 40_000;
/** What a run whose threads move must see at least once. */
const MOVE_EVENTS = ['I/O thread ended', 'connection added', 'connection removed'];
const PART_MS = 60_000;
/** How much longer the last part may take to reach `atLeast`. */
const EXTRA_MS = 400_000;
const LANES = 4;
const KEYS = 6;
const SMALL_DISK_BYTES = 56 * 2 ** 20;
const RECOVERY_MS = 90_000;
const CHECK_MS = 60_000;
/** Longer than the scheduling delays of a busy machine. */
const TIMEOUTS = {
  'raft.server.rpc.timeout.min': '1s',
  'raft.server.rpc.timeout.max': '2s',
};
const PROPERTIES = {
  ...TIMEOUTS,
  'raft.server.log.segment.size.max': '1MB',
  'raft.server.log.preallocated.size': '256KB',
  'raft.server.snapshot.auto.trigger.enabled': 'true',
  'raft.server.snapshot.auto.trigger.threshold': '1000',
  'raft.server.snapshot.retention.file.num': '2',
  'raft.server.log.purge.gap': '500',
};

/** Servers with real disks behind faulty proxies, and their fault injectors. */
class ChaosRun {
  readonly #options: ChaosOptions;
  readonly #folder = mkdtempSync(join(tmpdir(), 'kontiki-chaos-'));
  readonly #threadsLog = join(this.#folder, 'threads.log');
  readonly #smallDisks = new Map<RaftPeerId, Drive>();
  #bed: DriveBed | undefined;
  readonly #network: FaultyNetwork;
  readonly #disks: FaultyDisks | undefined;
  readonly #clients: ClientProcesses;
  #records = 0;
  #sideGroups: readonly RaftGroup[] = [];
  #cluster: ProcessCluster | undefined;

  constructor(options: ChaosOptions) {
    this.#options = options;
    this.#network = new FaultyNetwork((id) => {
      const cluster = this.#cluster;
      return cluster?.isRunning(id) === true ? cluster.server(id).pid : undefined;
    });
    const disks = FaultyDisks.compile(this.#folder);
    if (typeof disks === 'string' && options.requiresLossyDisk === true) {
      rmSync(this.#folder, { recursive: true });
      throw new Error(`a disk that loses unsynced writes is unavailable: ${disks}`);
    }
    if (typeof disks === 'string') options.onSkipped('lost and failing writes', disks);
    this.#clients = new ClientProcesses(options.profile.clientProcesses);
    this.#disks = typeof disks === 'string' ? undefined : disks;
  }

  async run(): Promise<boolean> {
    const { minutes, members, onPart, profile, seed, tls } = this.#options;
    writeFileSync(this.#threadsLog, '');
    const cluster = await ProcessCluster.start({
      stateMachine: pathOf(`./${profile.movesThreads ? 'moving-threads' : 'key-value'}-machine.js`),
      size: members,
      tls,
      parentDirectory: this.#folder,
      properties: PROPERTIES,
      route: async (id, port) => (profile.hasNetworkFaults ? this.#network.route(id, port) : port),
      prepare: (id, folder) => ({
        ...this.#prepare(id, folder),
        KONTIKI_CHAOS_THREADS: this.#threadsLog,
        KONTIKI_CHAOS_FOLLOWERS: `${members - 1}`,
      }),
    });
    this.#cluster = cluster;
    if (profile.movesThreads) this.#sideGroups = await addSideGroups(cluster);
    const tools = {
      cluster,
      network: this.#network,
      random: new SeededRandom(seed),
      disks: this.#disks,
      smallDisks: this.#smallDisks,
    };
    const nemesis = new Nemesis(tools, profile);
    const endMs = performance.now() + minutes * 60_000;
    for (let part = 0, isLast = false; !isLast; part++) {
      const leftMs = endMs - performance.now();
      isLast = leftMs <= PART_MS;
      const durationMs = Math.min(PART_MS, Math.max(leftMs, 1_000));
      const outcome = await this.#part(cluster, nemesis, { part, durationMs, isLast });
      onPart(outcome);
      if (outcome.findings.length > 0) return false;
    }
    await cluster.stop();
    return true;
  }

  async close(keepFiles: boolean): Promise<void> {
    this.#clients.close();
    await this.#cluster?.kill({ keepFiles });
    this.#network.close();
    if (keepFiles) return;
    this.#bed?.close();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** Gives the first server its own small disk, mounted where it does not obstruct cleanup. */
  #prepare(id: RaftPeerId, folder: string): Readonly<Record<string, string>> {
    const storage = join(folder, 'storage');
    const canFill = this.#options.profile.serverFaults?.includes('disk full') ?? true;
    const isSmall = id === 'n0' && canFill;
    const why = isSmall && whyNoDrives();
    if (why) this.#options.onSkipped('full disks', why);
    if (!isSmall || why) return this.#disks?.environmentOf(id, folder, storage) ?? {};
    this.#bed = new DriveBed(this.#folder);
    const drive = this.#bed.add({ sizeBytes: SMALL_DISK_BYTES });
    this.#smallDisks.set(id, drive);
    symlinkSync(drive.folder, storage);
    return this.#disks?.environmentOf(id, folder, drive.folder) ?? {};
  }

  async #part(
    cluster: ProcessCluster,
    nemesis: Nemesis,
    { part, durationMs, isLast }: { part: number; durationMs: number; isLast: boolean },
  ): Promise<ChaosPart> {
    const { group, peers, clientTls: tls } = cluster;
    const seed = this.#options.seed + 10_000 * (part + 1);
    const keys = Array.from({ length: KEYS }, (_, i) => `${part}/${i}`);
    const groupUuid = group.groupId.uuid;
    const paddingBytes = this.#options.profile.movesThreads ? PADDING_BYTES : 0;
    this.#clients.begin({ groupUuid, peers, tls, lanes: LANES, seed, keys, paddingBytes });
    const writers = new Writers(cluster, this.#options.profile.load, part);
    const sideWriters = new SideWriters(cluster, this.#sideGroups, `${part}`, paddingBytes);
    const endMs = performance.now() + durationMs;
    const lacking = () => (isLast ? this.#lacking(nemesis, writers) : []);
    await nemesis.run(() => performance.now() >= endMs + (lacking().length > 0 ? EXTRA_MS : 0));
    const findings = [...nemesis.unexpected, ...lacking()];
    await cluster.waitForLeader(RECOVERY_MS);
    findings.push(...(await sideWriters.stop()));
    const lastReads = await readAll(cluster, keys);
    const history = [...(await this.#clients.stop()), ...lastReads];
    findings.push(...(await writers.stop()), ...judge(history), ...(await writers.judge()));
    this.#records += writers.acknowledged;
    const states = await processStates(cluster);
    if (isLast) findings.push(...(await judgeFromDisks(cluster, writers)));
    const count = (wanted: string) => history.filter(({ outcome }) => outcome === wanted).length;
    return {
      answered: count('ok'),
      unknown: count('unknown'),
      failed: count('failed'),
      records: writers.acknowledged,
      faults: new Map([...nemesis.counts, ...this.#threadEvents()]),
      states,
      findings,
      directory: this.#folder,
    };
  }

  #threadEvents(): Map<string, number> {
    const counts = new Map<string, number>();
    for (const line of readFileSync(this.#threadsLog, 'utf8').split('\n').filter(Boolean)) {
      counts.set(line, (counts.get(line) ?? 0) + 1);
    }
    return counts;
  }

  /** The minimum counts that the run has not reached yet. */
  #lacking({ serverFaults }: Nemesis, { acknowledged }: Writers): string[] {
    const { atLeast, profile } = this.#options;
    const seen = this.#threadEvents();
    const unseen = profile.movesThreads ? MOVE_EVENTS.filter((event) => !seen.has(event)) : [];
    const writes = this.#records + acknowledged;
    return [
      ...unseen.map((event) => `no server has reported "${event}"`),
      ...(serverFaults < atLeast.serverFaults ? [`only ${serverFaults} server faults`] : []),
      ...(writes < atLeast.writes ? [`only ${writes} records were acknowledged`] : []),
    ];
  }
}

/** Kills all servers at once, so that the checked state comes from their disks alone. */
async function judgeFromDisks(cluster: ProcessCluster, writers: Writers): Promise<string[]> {
  const ids = cluster.peers.map(({ id }) => id);
  await Promise.all(ids.map((id) => cluster.killServer(id)));
  await Promise.all(ids.map((id) => cluster.startServer(id)));
  return (await writers.judge()).map((finding) => `after the restart of all: ${finding}`);
}

/** Reads every key from every server after the faults end, to expose lost writes. */
async function readAll(cluster: ProcessCluster, keys: readonly string[]): Promise<ChaosHistory> {
  const recorder = new HistoryRecorder<KeyValueInput, KeyValueOutput>(nodeRuntime().clock);
  await using client = cluster.client();
  const signal = AbortSignal.timeout(RECOVERY_MS);
  for (const { id: serverId } of cluster.peers) {
    for (const key of keys) {
      const input = { kind: 'get', key } as const;
      const call = recorder.invoke('last', input);
      const reply = await client.io().sendReadOnly(encodeJson(input), { serverId, signal });
      call.ok(decodeReply(reply.message));
    }
  }
  return recorder.history;
}

function judge(history: ChaosHistory): string[] {
  const findings: string[] = [];
  const verdict = checkLinearizability(keyValueModel, history, { timeLimitMs: CHECK_MS });
  if (verdict.result !== 'linearizable') findings.push(describeVerdict(keyValueModel, verdict));
  return findings;
}

/** Deletes all keys, then collects the resource usage of every server. */
async function processStates(cluster: ProcessCluster): Promise<Map<RaftPeerId, ProcessState>> {
  await using client = cluster.client();
  const { logIndex } = await client.io().send(encodeJson({ kind: 'clear' }));
  const states = new Map<RaftPeerId, ProcessState>();
  for (const { id } of cluster.peers) {
    const reply = await eventually(`${id} has all`, () =>
      client
        .io()
        .sendStaleRead(encodeJson({ kind: 'process' }), logIndex, id)
        .catch(() => undefined),
    );
    states.set(id, JSON.parse(new TextDecoder().decode(reply.message)) as ProcessState);
  }
  return states;
}

/**
 * Runs server and client processes while processes, disks and connections fail. Returns true if the
 * clients' history is linearizable, every acknowledged record was applied exactly once, and no
 * server exited without a fault. The files of a failed run are kept.
 */
export async function runChaos(options: ChaosOptions): Promise<boolean> {
  const run = new ChaosRun(options);
  let passed = false;
  try {
    passed = await run.run();
    return passed;
  } finally {
    await run.close(!passed);
  }
}
