import type { Runtime } from '../../common/runtime.js';
import { nodeFileSystem, nodeRuntime, type VirtualFileSystem } from '../../runtime/index.js';
import {
  appliesTo,
  type DiskFilter,
  type DiskInterceptor,
  type DiskRule,
  type DiskUse,
  systemError,
} from './disk-rules.js';
import { type Disturbance, Disturbances } from './disturbance.js';
import { MountedDisk } from './mounted-disk.js';

/**
 * What happens to the files of one server of a cluster, over its restarts; see `MiniCluster.disk`.
 * Each method begins a disturbance, which lasts until its `end`, or until `heal`.
 */
export class Disk {
  readonly #rules = new Disturbances<DiskRule>(() => this.#rulesChanged());
  readonly #inner: VirtualFileSystem;
  readonly #runtime: Runtime;
  /** Whether syncs reach what lies below; rules apply to them in any case. */
  readonly syncs: boolean;
  #waiting: (() => void)[] = [];
  #room: { leftBytes: number } | undefined;

  /** `inner` is what lies below; Node's file system when absent. */
  constructor(
    inner: VirtualFileSystem = nodeFileSystem(),
    runtime: Runtime = nodeRuntime(),
    syncs = true,
  ) {
    this.syncs = syncs;
    this.#inner = inner;
    this.#runtime = runtime;
  }

  /**
   * The file system for one life of a server.
   *
   * @internal
   */
  mount(): MountedDisk {
    return new MountedDisk(this, this.#inner);
  }

  /** Has uses fail with a code of the system, `EIO` when none is given. */
  fail(filter: DiskFilter = {}, code = 'EIO'): Disturbance {
    return this.intercept(filter, (use) => {
      throw systemError(code, use);
    });
  }

  /**
   * There is room for so many bytes more, then writes fail with ENOSPC; the last one that finds
   * some room writes what fits. What is deleted makes no room.
   */
  fill(freeBytes = 0): Disturbance {
    const room = { leftBytes: freeBytes };
    this.#room = room;
    const end = (): void => {
      if (this.#room === room) this.#room = undefined;
    };
    return { end, [Symbol.dispose]: end };
  }

  /** Has uses wait until the end of the disturbance. */
  hold(filter: DiskFilter = {}): Disturbance {
    return this.#rules.add({ action: 'hold', filter });
  }

  /** Has each use take so much longer. */
  delay(delayMs: number, filter: DiskFilter = {}): Disturbance {
    return this.#rules.add({ action: 'delay', filter, delayMs });
  }

  /** Calls a function before each use; see DiskInterceptor. */
  intercept(filter: DiskFilter, interceptor: DiskInterceptor): Disturbance {
    return this.#rules.add({ action: 'intercept', filter, interceptor });
  }

  /** Ends all disturbances. */
  heal(): void {
    this.#room = undefined;
    this.#rules.clear();
  }

  /** Bytes that are left when the disk is limited. */
  get leftBytes(): number | undefined {
    return this.#room?.leftBytes;
  }

  /** How many of so many bytes find room; they are taken. */
  takeRoom(sizeBytes: number): number {
    if (this.#room === undefined) return sizeBytes;
    const taken = Math.min(sizeBytes, this.#room.leftBytes);
    this.#room.leftBytes -= taken;
    return taken;
  }

  /**
   * Resolves when the rules let a use go on; undefined when it need not wait. `check` throws when
   * it must not go on whatever they say. Rejects with what the use is to fail with.
   */
  pass(use: DiskUse, check: () => void): Promise<void> | undefined {
    check();
    return this.#rules.size === 0 ? undefined : this.#pass(use, check);
  }

  /** Those who wait look again whether they may go on. */
  wake(): void {
    this.#rulesChanged();
  }

  async #pass(use: DiskUse, check: () => void): Promise<void> {
    const passed = new Set<DiskRule>();
    for (;;) {
      check();
      const rule = [...this.#rules].find((one) => !passed.has(one) && appliesTo(one.filter, use));
      if (rule === undefined) return;
      if (rule.action === 'hold') {
        await this.#change();
        continue;
      }
      passed.add(rule);
      if (rule.action === 'delay') await this.#sleep(rule.delayMs);
      else await this.#intercepted(rule, use);
    }
  }

  /** Until the interceptor lets it, or is taken away. */
  async #intercepted(rule: DiskRule & { action: 'intercept' }, use: DiskUse): Promise<void> {
    const answer = rule.interceptor(use);
    if (answer === undefined) return;
    let isAnswered = false;
    const answered = answer.finally(() => {
      isAnswered = true;
    });
    while (!isAnswered && this.#rules.has(rule)) await Promise.race([answered, this.#change()]);
  }

  #change(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  #sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#runtime.timers.schedule(delayMs, resolve));
  }

  #rulesChanged(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
