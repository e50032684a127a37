/**
 * The model of a machine with many cores. Every thread of a process gets a control group of its
 * own, whose quota is a small share of a real core. Two real cores then behave like about twenty
 * slow ones, so a rate is limited by the busiest thread, as it is on a real server.
 */
import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { cpuSecondsIn } from '../compare/server-usage.js';

const CONTROLLER = '/sys/fs/cgroup/cpu';
const PERIOD_US = 20_000;
/** Linux refuses a smaller quota, so a small share gets a longer period. */
const LEAST_QUOTA_US = 1_000;
/** A new thread shares the quota of the thread that has started it, for at most this long. */
const PLACE_MS = 100;
const NAME = /^kontiki-cores-(\d+)$/;

/** A process and its children, which stand for one machine. */
export interface Machine {
  readonly pid: number;
  readonly cores: number;
  /** The share of a real core that the idle process uses for timers, which are not slowed. */
  readonly idleShare?: number;
}

export interface ThreadUsage {
  /** `main` for the first thread of the process, and otherwise the name that Linux knows. */
  readonly name: string;
  /** The used part of the thread's quota, from 0 to 1. */
  readonly busy: number;
}

export interface ModelUsage {
  /** The threads of each machine, the busiest first. */
  readonly machines: readonly (readonly ThreadUsage[])[];
  /** The part of the time in which the real cores were idle. Near 0, the model does not hold. */
  readonly idle: number;
}

/** Throws with the cause and the next step if this machine cannot run the model. */
export function requireSlowCores(controller = CONTROLLER): void {
  try {
    accessSync(join(controller, 'cpu.cfs_quota_us'), constants.R_OK);
    accessSync(controller, constants.W_OK);
  } catch (error) {
    const needs = `Linux, root, and the cpu controller of cgroup v1 at ${controller}`;
    const { code } = error as NodeJS.ErrnoException;
    throw new Error(
      `the model of many cores needs ${needs} (${code}). On a machine that really has many ` +
        'cores, run `npm run bench -- compare` instead',
    );
  }
}

/** A thread or a process can end at any moment, and then its files are gone. */
function unlessGone<T>(action: () => T, fallback: T): T {
  try {
    return action();
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return fallback;
    throw error;
  }
}

const textOf = (path: string): string => unlessGone(() => readFileSync(path, 'latin1'), '');
const wordsOf = (path: string): string[] => textOf(path).split(/\s+/).filter(Boolean);

/** The ids of the threads of a process and of its descendants. */
export function threadsOf(pid: string): string[] {
  return unlessGone(() => readdirSync(`/proc/${pid}/task`), []).flatMap((id) => [
    id,
    ...wordsOf(`/proc/${pid}/task/${id}/children`).flatMap(threadsOf),
  ]);
}

/** Moves the threads of a group and its subgroups to `home`, and removes the groups. */
function dissolve(group: string, home: string): void {
  for (const entry of readdirSync(group, { withFileTypes: true })) {
    if (entry.isDirectory()) dissolve(join(group, entry.name), home);
  }
  for (let attempt = 1; ; attempt++) {
    for (const id of wordsOf(join(group, 'tasks'))) {
      unlessGone(() => writeFileSync(join(home, 'tasks'), id), undefined);
    }
    try {
      rmdirSync(group);
      return;
    } catch (error) {
      // A thread was started meanwhile, or one that is exiting has not left yet.
      if ((error as NodeJS.ErrnoException).code !== 'EBUSY' || attempt === 500) throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
    }
  }
}

/** The control group of this process. The model stays below it, and so within its limits. */
function ownGroup(): string {
  const [, path = '/'] =
    /^\d+:(?:.*,)?cpu(?:,.*)?:(\/.*)$/m.exec(textOf('/proc/self/cgroup')) ?? [];
  const group = join(CONTROLLER, path);
  // A container may see its own group as the root.
  return existsSync(group) ? group : CONTROLLER;
}

function idleAndTotalTicks(): [idle: number, total: number] {
  const ticks = (textOf('/proc/stat').split('\n')[0] ?? '').split(/ +/).slice(1, 9).map(Number);
  return [(ticks[3] ?? 0) + (ticks[4] ?? 0), ticks.reduce((sum, one) => sum + one, 0)];
}

/**
 * The machines of these idle processes. The idle share is that of the quietest of four seconds, so
 * that it leaves out work which an earlier load has deferred.
 */
export async function idleMachines(
  processes: readonly { readonly pid: number }[],
  cores: number,
): Promise<Machine[]> {
  const secondsOf = (pid: number): number =>
    Number(wordsOf(`/proc/${pid}/task/${pid}/schedstat`)[0] ?? 0) / 1e9;
  const machineOf = async ({ pid }: { readonly pid: number }): Promise<Machine> => {
    const shares: number[] = [];
    while (shares.length < 4) {
      const before = secondsOf(pid);
      await sleep(1_000);
      shares.push(secondsOf(pid) - before);
    }
    return { pid, cores, idleShare: Math.min(...shares) };
  };
  return await Promise.all(processes.map(machineOf));
}

/** Slows the machines until it is disposed, or until this process exits. */
export class SlowCores implements Disposable {
  readonly #share: number;
  readonly #machines: readonly Machine[];
  readonly #home = ownGroup();
  readonly #group = join(this.#home, `kontiki-cores-${process.pid}`);
  readonly #placed = new Set<string>();
  readonly #timer: NodeJS.Timeout;
  readonly #remove = (): void => dissolve(this.#group, this.#home);

  /** `share` is the part of a real core that one core of the model has. Pause the load first. */
  constructor(share: number, machines: readonly Machine[]) {
    this.#share = share;
    this.#machines = machines;
    this.#removeAbandoned();
    mkdirSync(this.#group);
    process.once('exit', this.#remove);
    for (const { pid, cores, idleShare = 0 } of machines) {
      this.#create(`${pid}`, share * cores + idleShare);
    }
    this.#placeNewThreads();
    this.#timer = setInterval(() => this.#placeNewThreads(), PLACE_MS).unref();
  }

  /** Starts measuring. The returned function reports the usage since then. */
  measure(): () => ModelUsage {
    const secondsOf = (id: string) => cpuSecondsIn(textOf(`/proc/${id}/task/${id}/stat`)) || 0;
    const ids = this.#machines.flatMap(({ pid }) => threadsOf(`${pid}`));
    const before = new Map(ids.map((id) => [id, secondsOf(id)]));
    const [idleBefore, totalBefore] = idleAndTotalTicks();
    const startMs = performance.now();
    return () => {
      const seconds = (performance.now() - startMs) / 1_000;
      const [idle, total] = idleAndTotalTicks();
      const usageOf = (machine: Machine, id: string): ThreadUsage => ({
        name: id === `${machine.pid}` ? 'main' : textOf(`/proc/${id}/comm`).trim(),
        busy: (secondsOf(id) - (before.get(id) ?? 0)) / seconds / this.#quotaOf(machine, id),
      });
      const machines = this.#machines.map((machine) =>
        threadsOf(`${machine.pid}`)
          .map((id) => usageOf(machine, id))
          .sort((a, b) => b.busy - a.busy),
      );
      return { machines, idle: (idle - idleBefore) / (total - totalBefore) };
    };
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    process.off('exit', this.#remove);
    this.#remove();
  }

  #quotaOf({ pid, idleShare = 0 }: Machine, id: string): number {
    return this.#share + (id === `${pid}` ? idleShare : 0);
  }

  #create(name: string, realCores: number): string {
    const path = join(this.#group, name);
    const periodUs = Math.max(PERIOD_US, Math.ceil(LEAST_QUOTA_US / this.#share));
    mkdirSync(path);
    writeFileSync(join(path, 'cpu.cfs_period_us'), `${periodUs}`);
    writeFileSync(join(path, 'cpu.cfs_quota_us'), `${Math.round(periodUs * realCores)}`);
    return path;
  }

  #placeNewThreads(): void {
    for (const machine of this.#machines) {
      for (const id of threadsOf(`${machine.pid}`)) {
        if (this.#placed.has(id)) continue;
        this.#placed.add(id);
        const path = this.#create(`${machine.pid}/${id}`, this.#quotaOf(machine, id));
        unlessGone(() => writeFileSync(join(path, 'tasks'), id), undefined);
      }
    }
  }

  /** A run that was ended by SIGKILL could not remove its groups. */
  #removeAbandoned(): void {
    for (const name of readdirSync(this.#home)) {
      const pid = NAME.exec(name)?.[1];
      if (pid === undefined || textOf(`/proc/${pid}/stat`) !== '') continue;
      dissolve(join(this.#home, name), this.#home);
    }
  }
}
