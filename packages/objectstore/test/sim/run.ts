import { type SeededRandom, SimWorld } from 'kontiki/internal/simulator';
import type { Redundancy } from '#src/model/redundancy.js';
import type { ControlRequest } from '#src/rpc/control/control-protocol.js';
import type { Snapshot } from './invariants/snapshots.js';
import type { SyncedFile } from './invariants/synced-files.js';
import { callsOf } from './key-groups.js';
import { ReplyChecker } from './model/checker.js';
import type { Observer } from './observer.js';
import type { Scenario } from './scenario.js';
import { Tolerance } from './tolerance.js';
import { History } from './workload/history.js';
import { Ledger } from './workload/ledger.js';
import { Protections } from './workload/protection.js';
import { Machine } from './world/machine.js';
import type { Volume } from './world/volume.js';

export interface Violation {
  readonly invariant: string;
  readonly message: string;
  readonly atMs: number;
}

export interface TimelineEntry {
  readonly atMs: number;
  readonly kind: 'fault' | 'node' | 'client' | 'error' | 'warn' | 'info';
  readonly text: string;
}

const POLL_MS = 50;

/** The state of one simulation, which its faults, operations and invariants share. */
export class Run {
  readonly scenario: Scenario;
  readonly world: SimWorld;
  readonly random: SeededRandom;
  /** All that ever existed. */
  readonly machines: Machine[] = [];
  readonly observers: Observer[] = [];
  readonly ledger = new Ledger(this);
  readonly history = new History(this);
  readonly replies = new ReplyChecker(this);
  readonly protections = new Protections();
  /** By ETag: when a file's move to the trash began. Infinite for one that must stay. */
  readonly trashedAtMs = new Map<string, number>();
  readonly syncedFiles: SyncedFile[] = [];
  /** The buckets that were made for snapshots, and are not yet emptied. */
  readonly snapshotBuckets: string[] = [];
  /** The snapshots that were acknowledged, and whose deletion has not been asked for. */
  readonly snapshots = new Set<Snapshot>();
  readonly tolerance = new Tolerance(this);
  /** What the operator remembers having done. It decides which advice is followed. */
  readonly operator = { hasRestored: false, hasSetReplicas: false, policies: [] as Redundancy[] };
  /** How often each fault and behaviour occurred. */
  readonly reached = new Map<string, number>();
  readonly timeline: TimelineEntry[] = [];
  /** Undefined until the first node is ready. */
  clusterId: string | undefined;
  /** During a restore: the clusters of which one will succeed the present one. */
  readonly successorIds = new Set<string>();
  /** The former clusters that a careless operator has run beside their successor. */
  readonly runningFormerIds = new Set<string>();
  /** Since when the store is certain to be frozen, and the values that keys had then. */
  frozen: { readonly sinceMs: number; readonly values: ReadonlySet<string> } | undefined;
  violation: Violation | undefined;
  /** No fault has begun yet. */
  isCalm = true;
  /** The faults have ended, and the cluster must recover. */
  isHealing = false;
  /** The SCM's ids no longer leap, so a restore makes it use them again. */
  repeatsIds = false;

  constructor(scenario: Scenario) {
    this.scenario = scenario;
    this.world = new SimWorld(scenario.seed, [100, 1500]);
    this.random = this.world.random('run');
  }

  get nowMs(): number {
    return this.world.loop.nowUs / 1000;
  }

  /** The machines that the operator counts as nodes of the cluster. */
  get nodes(): Machine[] {
    return this.machines.filter(({ isRetired, isClone }) => !isRetired && !isClone);
  }

  /** The disks of those, mounted or not. */
  get volumes(): Volume[] {
    return this.nodes.flatMap(({ volumes }) => volumes);
  }

  addMachine(): Machine {
    const machine = new Machine(this, `n${this.machines.length + 1}`);
    this.machines.push(machine);
    return machine;
  }

  /** Ends the run. Only the first violation counts. */
  fail(invariant: string, message: string): void {
    this.violation ??= { invariant, message, atMs: this.nowMs };
  }

  reach(name: string): void {
    this.reached.set(name, (this.reached.get(name) ?? 0) + 1);
  }

  note(kind: TimelineEntry['kind'], text: string): void {
    this.timeline.push({ atMs: this.nowMs, kind, text });
  }

  /** Tells all observers. */
  emit(tell: (observer: Observer) => void): void {
    this.guard(() => {
      for (const observer of this.observers) tell(observer);
    });
  }

  /** Runs code of the simulator within a call of the store, which must not get its errors. */
  guard(check: () => unknown): void {
    try {
      check();
    } catch (error) {
      this.fail('simulator', `${(error as Error).stack}`);
    }
  }

  /** Passes on the calls within this cluster, and not those of one that a mistake has formed. */
  observeCall(from: Machine | undefined, request: ControlRequest, reply: Promise<unknown>): void {
    const { clusterId = '' } = request;
    const isOwn = clusterId === this.clusterId || this.successorIds.has(clusterId);
    // A former cluster commits deletions too, and its datanodes have the same blocks.
    const isDeletion = this.runningFormerIds.has(clusterId) && request.method === 'deleteBlocks';
    if (this.clusterId !== undefined && !isOwn && !isDeletion) return;
    for (const call of callsOf(request, reply)) this.emit((one) => one.onCall?.(from, ...call));
  }

  /** Runs a script of the simulator in the background. */
  spawn(script: Promise<unknown>): void {
    script.catch((error) => this.fail('simulator', `${(error as Error).stack}`));
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.world.loop.after(Math.round(ms * 1000), 'turn', undefined, resolve);
    });
  }

  /** Resolves to whether the condition came true in time. */
  async until(condition: () => boolean, withinMs: number): Promise<boolean> {
    const endMs = this.nowMs + withinMs;
    while (!condition()) {
      if (this.nowMs >= endMs) return false;
      await this.sleep(Math.max(0.001, Math.min(POLL_MS, endMs - this.nowMs)));
    }
    return true;
  }

  /** Waits for as long as a fault lasts: that long, or until all faults end. */
  async during(ms: number): Promise<void> {
    await this.until(() => this.isHealing, ms);
  }
}
