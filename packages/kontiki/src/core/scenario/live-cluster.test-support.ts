import { SeededRandom } from '../../common/seeded-random.js';
import { createConfiguration } from '../../protocol/configuration.js';
import { createPeer } from '../../protocol/peer.js';
import type { EngineCommand } from '../commands.js';
import type { EngineConfig } from '../config.js';
import { TEST_CONFIG } from './config.test-support.js';
import type { MetadataWrite } from './disk.test-support.js';
import { Invariants } from './invariants.test-support.js';
import { breakStream, loseMessage } from './loss.test-support.js';
import type { Message } from './messages.test-support.js';
import { formatCommand } from './network.test-support.js';
import { type NodeHost, SimNode } from './node.test-support.js';
import { type Act, type ActKind, type Story, serverIds } from './story.test-support.js';

/** A message takes from 10 to 29 ms. */
const LATENCY_MIN_MS = 10;
const LATENCY_SPREAD = 20;
const EVENTS_KEPT = 50;
const TOLD = new Set<EngineCommand['kind']>(['roleChanged', 'appendEntries', 'failAppend']);

const CONFIG: EngineConfig = {
  ...TEST_CONFIG,
  // Metadata entries would obscure the user's writes.
  logMetadataEnabled: false,
  // A restarted server is noticed quickly.
  appenderRetryPauses: [[100, 1000]],
};

/** A message in flight. */
export interface Flight {
  readonly message: Message;
  readonly sentMs: number;
  readonly dueMs: number;
}

export interface LiveEvent {
  readonly atMs: number;
  readonly text: string;
}

export interface LiveOptions extends Pick<Story, 'seed' | 'size'> {
  /** The priorities above 0. */
  readonly priorities?: Readonly<Record<string, number>>;
  readonly config?: Partial<EngineConfig>;
}

/**
 * A cluster for observation and fault injection: engines with instant disks and links with latency.
 * A run is determined by the seed and the timed actions, not by the step size. Throws if a
 * consensus invariant breaks.
 */
export class LiveCluster implements NodeHost {
  nowMs = 0;
  readonly nodes = new Map<string, SimNode>();
  /** Links that are cut, as `n1-n2`. */
  readonly cut = new Set<string>();
  /** In the order in which they were sent. */
  flights: Flight[] = [];
  /** Oldest first. */
  readonly events: LiveEvent[] = [];
  readonly acts: Act[] = [];
  readonly seed: number;
  readonly #random: SeededRandom;
  readonly #invariants = new Invariants(this.nodes);
  /** The arrival time of the last message in each direction, to keep links FIFO. */
  readonly #lastDueMs = new Map<string, number>();
  #writes = 0;

  constructor({ seed, size, priorities = {}, config = {} }: LiveOptions) {
    this.seed = seed;
    this.#random = new SeededRandom(seed);
    const voters = serverIds(size).map((id) =>
      createPeer({ id, address: `${id}:6000`, priority: priorities[id] ?? 0 }),
    );
    const initial = createConfiguration({ voters, listeners: [] }, undefined, -1);
    for (const { id } of voters) {
      const random = new SeededRandom(this.#random.nextUint32());
      const ownConfig = { ...CONFIG, ...config };
      const options = { id, initial, config: ownConfig, random, host: this, batchMax: 100 };
      this.nodes.set(id, new SimNode(options));
    }
    for (const node of this.nodes.values()) node.start();
  }

  /** Runs the cluster up to this time. */
  runTo(untilMs: number): void {
    for (;;) {
      const wakeMs = Math.min(...[...this.nodes.values()].map((node) => node.deadlineMs()));
      const arrivalMs = Math.min(...this.flights.map(({ dueMs }) => dueMs));
      const nextMs = Math.min(wakeMs, arrivalMs);
      if (nextMs > untilMs) break;
      this.nowMs = Math.max(this.nowMs, nextMs);
      if (arrivalMs <= this.nowMs) this.#deliver(arrivalMs);
      else for (const node of this.nodes.values()) if (node.deadlineMs() <= this.nowMs) node.wake();
      this.#check();
    }
    this.nowMs = Math.max(this.nowMs, untilMs);
  }

  /** Performs an action now. */
  act(kind: ActKind, target: string): void {
    this.acts.push({ atMs: this.nowMs, kind, target });
    const node = this.nodes.get(target);
    if (kind === 'cut') this.cut.add(target);
    else if (kind === 'mend') this.cut.delete(target);
    else if (node === undefined) throw new Error(`no server ${target}`);
    else if (kind === 'write') this.#write(node);
    else if (kind === 'stop') this.#stop(node);
    else if (!node.up) node.restart();
    if (kind !== 'write') this.#tell(`${target}: ${kind}`);
    this.#check();
  }

  #write(node: SimNode): void {
    if (!node.up) return;
    const payload = `w${++this.#writes}`;
    const [index] = node.propose([payload]);
    const outcome = index === undefined ? 'refuses' : `appends at ${index}`;
    this.#tell(`${node.id} ${outcome} ${payload}`);
  }

  #stop(node: SimNode): void {
    if (!node.up) return;
    node.crash(0);
    for (const id of this.nodes.keys()) breakStream(this.nodes, id, node.id);
  }

  #deliver(arrivalMs: number): void {
    const at = this.flights.findIndex(({ dueMs }) => dueMs === arrivalMs);
    const [flight] = this.flights.splice(at, 1);
    const { message } = flight as Flight;
    if (this.arrives(message)) this.nodes.get(message.to)?.receive(message);
    else loseMessage(this.nodes, message);
  }

  /** True if a message would arrive in the current state of the network. */
  arrives({ from, to }: Message): boolean {
    const link = [from, to].sort().join('-');
    return !this.cut.has(link) && this.nodes.get(to)?.up === true;
  }

  #check(): void {
    for (const node of this.nodes.values()) this.#invariants.afterInput(node);
  }

  #tell(text: string): void {
    this.events.push({ atMs: this.nowMs, text });
    if (this.events.length > EVENTS_KEPT) this.events.shift();
  }

  send(message: Message): void {
    this.#invariants.onSend(message);
    const way = `${message.from} ${message.to}`;
    const takesMs = LATENCY_MIN_MS + this.#random.below(LATENCY_SPREAD);
    const dueMs = Math.max(this.nowMs + takesMs, this.#lastDueMs.get(way) ?? 0);
    this.#lastDueMs.set(way, dueMs);
    this.flights.push({ message, sentMs: this.nowMs, dueMs });
  }

  onPersisted(node: SimNode, write: MetadataWrite): void {
    this.#invariants.onPersisted(node, write, this.nowMs);
  }

  onCommand(node: SimNode, command: EngineCommand): void {
    this.#invariants.onCommand(node, command);
    const text = TOLD.has(command.kind) ? formatCommand(command) : undefined;
    if (text !== undefined) this.#tell(`${node.id} ${text}`);
  }
}

/** Replays a story up to and including its last action. */
export function replay(story: Story): LiveCluster {
  const cluster = new LiveCluster(story);
  for (const { atMs, kind, target } of story.acts) {
    cluster.runTo(atMs);
    cluster.act(kind, target);
  }
  return cluster;
}
