import assert from 'node:assert/strict';
import type { NodeOptions, ObjectStore, StoreNode } from '#src/index.js';
import { parseAddress } from '#src/model/address.js';
import type { Platform } from '#src/node/platform.js';
import { restoreNode } from '#src/node/recovery/restore.js';
import type { RestoreRequest } from '#src/node/recovery/restore-plan.js';
import { noteFrozen, restoreRequest } from '../operator.js';
import type { Run } from '../run.js';
import { nodeSettings, transferSettings } from '../settings.js';
import { DISK_PATHS, HOME, type Machine } from '../world/machine.js';
import type { Image } from '../world/volume.js';
import { Files } from './files.js';

/** How long any one step of a script may take, in virtual time. */
export const WAIT_MS = 60_000;
/** The clients of a script outwait an election, and put small objects into packs. */
export const TRANSFER = { ...transferSettings(false), retryTimeoutMs: WAIT_MS };
/** The first `--disk` of every node. Its `--dir` is `HOME`. */
export const [DISK] = DISK_PATHS;

type Options = Partial<NodeOptions>;

function merged(base: Options, more: Options): Options {
  const roles = (['om', 'scm', 'datanode'] as const).map((role) => {
    const settings = { ...base[role]?.settings, ...more[role]?.settings };
    return [role, { settings, raft: { ...base[role]?.raft, ...more[role]?.raft } }];
  });
  return { ...base, ...more, ...Object.fromEntries(roles) };
}

/** A machine whose node runs only when the script starts it. */
export class ScriptedNode {
  readonly machine: Machine;
  readonly files: Files;
  readonly #run: Run;
  readonly #options: Options;
  readonly #onReady: (machine: Machine) => Promise<void>;

  constructor(run: Run, options: Options, onReady: (machine: Machine) => Promise<void>) {
    this.#run = run;
    this.#onReady = onReady;
    this.machine = run.addMachine();
    this.files = new Files(run, this.machine);
    const own = { ...nodeSettings(run.scenario), ...this.machine.flags, transfer: TRANSFER };
    this.#options = merged(own, options);
  }

  get address(): string {
    return this.machine.address;
  }

  get running(): StoreNode {
    return this.machine.node ?? assert.fail(`${this.machine.host} does not run`);
  }

  /** The client that runs in the node. */
  get store(): ObjectStore {
    return this.running.client;
  }

  /** The paths of the blocks on `DISK` that have files of their own. */
  get blockFiles(): string[] {
    return this.files.find(DISK, /\.block$/);
  }

  /** Resolves when the node is ready, or rejects with its refusal. The options last one start. */
  async start(options: Options = {}): Promise<StoreNode> {
    const { machine } = this;
    assert.ok(machine.process === undefined, `${machine.host} runs already`);
    machine.flags = merged(this.#options, options);
    // The script judges a refusal, so the invariants need not.
    machine.isMishandled = true;
    machine.release();
    machine.hold();
    const hasEnded = () => machine.isReady || machine.process === undefined;
    assert.ok(await this.#run.until(hasEnded, WAIT_MS), `${machine.host} has not become ready`);
    machine.isMishandled = false;
    const { node } = machine;
    if (node === undefined) throw machine.lastFailure;
    await this.#onReady(machine);
    return node;
  }

  async stop(): Promise<void> {
    await this.running.close();
    this.kill();
  }

  kill(): void {
    this.#run.note('node', `${this.machine.host} ends`);
    this.#run.isCalm = false;
    this.machine.kill();
  }

  /** Stops the node and gives it another port. Resolves to its pair for the option `moved`. */
  async move(): Promise<Record<string, string>> {
    const { address, machine } = this;
    await this.stop();
    machine.address = `${machine.host}:${parseAddress(address).port + 100}`;
    return { [address]: machine.address };
  }

  /** Kills the node and empties its directory, or puts a copy there. Returns what was there. */
  loseDirectory(replacement: Image = []): Image {
    this.kill();
    const image = this.files.copy(HOME);
    this.files.put(HOME, replacement);
    this.#run.emit((observer) => observer.onRestore?.(this.machine));
    return image;
  }

  /** Runs code in a process of its own on the machine, whose node is down. */
  async command<Result>(use: (platform: Platform) => Promise<Result>): Promise<Result> {
    const { result, error } = (await this.machine.command(use)) ?? assert.fail('it was killed');
    if (error !== undefined) throw error;
    return result as Result;
  }

  /**
   * Runs `restore --yes`. The invariants expect the rows of the newest backup, or with `expects`
   * set to `member` every entry that this node had applied.
   */
  restore(more: Partial<RestoreRequest> = {}, expects: RestoreRequest['source'] = 'backup') {
    const [run, machine] = [this.#run, this.machine];
    run.operator.hasRestored = true;
    run.emit((observer) => observer.onRestoreCommand?.(machine, expects));
    return this.command(async (platform) => {
      const request = { ...restoreRequest(machine), address: undefined, ...more };
      const plan = await restoreNode(platform, request);
      if (plan.action !== 'new-cluster') return plan;
      const backup = expects === 'backup' ? plan.metadata?.backup : undefined;
      const ageMs = backup ? platform.runtime.clock.wallTimeMs() - backup.createdMs : 0;
      run.tolerance.undoSince(run.nowMs - ageMs);
      const record = machine.textOf(`${request.directory ?? machine.metadata}/node.json`);
      run.successorIds.add(JSON.parse(record ?? '{}').cluster.id);
      noteFrozen(run);
      return plan;
    });
  }

  /** Runs `recover --yes`. */
  recover(more: Partial<RestoreRequest> = {}) {
    return this.restore({ source: 'member', ...more }, 'member');
  }
}
