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
 * Injects faults into the disk of one server, across its restarts; see `MiniCluster.disk`. Each
 * fault lasts until its `end` or `heal` is called.
 */
export class Disk {
  readonly #rules = new Disturbances<DiskRule>(() => this.#rulesChanged());
  readonly #inner: VirtualFileSystem;
  readonly #runtime: Runtime;
  /** Whether fsync calls reach the underlying file system. Faults apply to them either way. */
  readonly syncs: boolean;
  #waiting: (() => void)[] = [];
  #room: { leftBytes: number } | undefined;

  /** `inner` is the underlying file system. Default: Node's. */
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
   * Creates the file system for one run of the server, from start to stop.
   *
   * @internal
   */
  mount(): MountedDisk {
    return new MountedDisk(this, this.#inner);
  }

  /** Fails operations with a system error code. Default: `EIO`. */
  fail(filter: DiskFilter = {}, code = 'EIO'): Disturbance {
    return this.intercept(filter, (use) => {
      throw systemError(code, use);
    });
  }

  /**
   * Allows `freeBytes` more bytes, then fails writes with ENOSPC. The write that crosses the limit
   * is partial. Deleting files frees no space.
   */
  fill(freeBytes = 0): Disturbance {
    const room = { leftBytes: freeBytes };
    this.#room = room;
    const end = (): void => {
      if (this.#room === room) this.#room = undefined;
    };
    return { end, [Symbol.dispose]: end };
  }

  /** Blocks operations until the fault ends. */
  hold(filter: DiskFilter = {}): Disturbance {
    return this.#rules.add({ action: 'hold', filter });
  }

  /** Delays each operation by `delayMs`. */
  delay(delayMs: number, filter: DiskFilter = {}): Disturbance {
    return this.#rules.add({ action: 'delay', filter, delayMs });
  }

  /** Calls a function before each operation; see DiskInterceptor. */
  intercept(filter: DiskFilter, interceptor: DiskInterceptor): Disturbance {
    return this.#rules.add({ action: 'intercept', filter, interceptor });
  }

  /** Ends all faults. */
  heal(): void {
    this.#room = undefined;
    this.#rules.clear();
  }

  /** The free space in bytes, if `fill` has limited it. */
  get leftBytes(): number | undefined {
    return this.#room?.leftBytes;
  }

  /** Reserves up to `sizeBytes` of free space and returns the amount reserved. */
  takeRoom(sizeBytes: number): number {
    if (this.#room === undefined) return sizeBytes;
    const taken = Math.min(sizeBytes, this.#room.leftBytes);
    this.#room.leftBytes -= taken;
    return taken;
  }

  /**
   * Resolves when the rules let an operation proceed; undefined if it need not wait. `check` throws
   * if the operation must stop regardless of the rules. Rejects with the injected error.
   */
  pass(use: DiskUse, check: () => void): Promise<void> | undefined {
    check();
    return this.#rules.size === 0 ? undefined : this.#pass(use, check);
  }

  /** Makes blocked operations check the rules again. */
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

  /** Waits until the interceptor finishes or is removed. */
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
