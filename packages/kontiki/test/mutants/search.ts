import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { FailedSeed, Level, SeedsAnswer, SeedsOrder } from './seeds-process.js';

const PROGRAM = fileURLToPath(new URL('./seeds-process.js', import.meta.url));
const PRELOAD = new URL('./preload.js', import.meta.url).href;

/** The simulator in a process of its own, with a mutant, given by its title, or without. */
export class Simulator {
  readonly #title: string | undefined;
  #child: ChildProcess | undefined;

  constructor(title?: string) {
    this.#title = title;
  }

  /** The first seed that fails. Rejects when the process ends without an answer. */
  firstFailure(order: SeedsOrder): Promise<FailedSeed | undefined> {
    const child = this.#connected();
    return new Promise((resolve, reject) => {
      const onExit = (): void => reject(new Error('the simulator ended without an answer'));
      child.once('exit', onExit);
      child.once('message', ({ failed }: SeedsAnswer) => {
        child.off('exit', onExit);
        resolve(failed);
      });
      child.send(order);
    });
  }

  close(): void {
    if (this.#child?.connected === true) this.#child.disconnect();
  }

  #connected(): ChildProcess {
    if (this.#child?.connected === true) return this.#child;
    const title = this.#title;
    this.#child = fork(PROGRAM, {
      execArgv: title === undefined ? [] : ['--import', PRELOAD],
      env: { ...process.env, ...(title === undefined ? {} : { KONTIKI_MUTANT: title }) },
      serialization: 'advanced',
    });
    return this.#child;
  }
}

/** Reports whether a seed fails without a mutant. */
export class Control {
  readonly #simulator = new Simulator();
  readonly #known = new Map<string, boolean>();

  async fails(level: Level, seed: number): Promise<boolean> {
    const key = `${level} ${seed}`;
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    const failed = await this.#simulator.firstFailure({ level, from: seed, to: seed + 1 });
    this.#known.set(key, failed !== undefined);
    return failed !== undefined;
  }

  close(): void {
    this.#simulator.close();
  }
}

export interface Catch {
  /** How many seeds were needed. */
  readonly seeds: number;
  readonly failed: FailedSeed;
}

/**
 * Runs seeds until one fails because of the mutant; a seed that also fails without it does not
 * count. Undefined when none does.
 */
export async function findMutant(
  mutated: Simulator,
  control: Control,
  { level, from, to }: SeedsOrder,
): Promise<Catch | undefined> {
  for (let next = from; next < to; ) {
    const failed = await mutated.firstFailure({ level, from: next, to });
    if (failed === undefined) return undefined;
    next = failed.seed + 1;
    if (!(await control.fails(level, failed.seed))) return { seeds: next - from, failed };
  }
  return undefined;
}
