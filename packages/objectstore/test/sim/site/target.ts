/** The target of a copy in the simulator. It fails, hangs, loses replies and lists late. */
import type { SimProcess } from 'kontiki/internal/simulator';
import { type ListedFile, type Target, unavailable } from '#src/site/targets/target.js';
import type { Run } from '../run.js';

export interface StoredFile {
  readonly bytes: Buffer;
  readonly listedMs: number;
  /** By the wall clock. */
  lockedUntilMs: number;
}

export type TargetState = 'well' | 'down' | 'hanging' | 'flaky' | 'slow' | 'late';

export const TARGET_FAULTS: readonly TargetState[] = ['down', 'hanging', 'flaky', 'slow', 'late'];

export interface TargetWatch {
  /** The file is durable now. */
  onPut(name: string): void;
  /** The file is about to be deleted. */
  onDelete(name: string): void;
}

export class SimTarget {
  readonly files = new Map<string, StoredFile>();
  state: TargetState = 'well';
  watch: TargetWatch | undefined;
  requests = 0;
  readonly #run: Run;

  constructor(run: Run) {
    this.#run = run;
  }

  names(folder: string): string[] {
    return [...this.files.keys()].filter((name) => name.startsWith(folder)).sort();
  }

  /** A request takes effect also if its process has ended meanwhile, or has given it up. */
  for(process: SimProcess): Target {
    const call = <Result>(effect: () => Result) => this.#call(process, effect);
    const list = (folder: string, after: string) => call(() => this.#list(folder, after));
    return {
      put: async (name, bytes, { pace, lockUntilMs = 0 }) => {
        const own = Buffer.from(bytes);
        await pace(bytes.length);
        await call(() => this.#put(name, own, lockUntilMs));
      },
      get: (name, _signal, range) =>
        call(() => this.files.get(name)?.bytes.subarray(range?.start, range?.end)),
      async *list(folder, _signal, after = '') {
        yield await list(folder, after);
      },
      delete: (name) =>
        call(() => {
          const file = this.files.get(name);
          if (file && file.lockedUntilMs > process.clock.wallTimeMs()) return false;
          if (file) this.watch?.onDelete(name);
          this.files.delete(name);
          return true;
        }),
      extendLock: (name, untilMs) =>
        call(() => {
          const file = this.files.get(name);
          if (file) file.lockedUntilMs = Math.max(file.lockedUntilMs, untilMs);
        }),
    };
  }

  #put(name: string, bytes: Buffer, lockedUntilMs: number): void {
    const run = this.#run;
    // A history is sealed anew when its first write has had no reply, and has the same content.
    if (this.files.has(name) && !name.startsWith('histories/')) {
      run.fail('one content', `${name} is written twice`);
    }
    const isLate = this.state === 'late' && !name.startsWith('histories/');
    const listedMs = run.nowMs + (isLate ? run.random.below(4000) : 0);
    this.files.set(name, { bytes, listedMs, lockedUntilMs });
    this.watch?.onPut(name);
  }

  #list(folder: string, after: string): ListedFile[] {
    const { nowMs } = this.#run;
    return this.names(folder)
      .filter((name) => name > after && this.files.get(name)!.listedMs <= nowMs)
      .map((name) => ({ name, size: this.files.get(name)!.bytes.length }));
  }

  async #call<Result>(process: SimProcess, effect: () => Result): Promise<Result> {
    const run = this.#run;
    const { random } = run;
    this.requests++;
    await run.sleep(this.state === 'slow' ? random.between(300, 900) : random.between(1, 15));
    await run.until(() => this.state !== 'hanging', Number.POSITIVE_INFINITY);
    const fails = () => this.state === 'down' || (this.state === 'flaky' && random.chance(8));
    const outcome = fails() ? undefined : { result: effect() };
    await new Promise<void>((resolve) => process.timers.schedule(1, resolve));
    if (outcome === undefined || fails()) throw unavailable('the target fails', 'Try again');
    return outcome.result;
  }
}

const targets = new WeakMap<Run, SimTarget>();

/** A run has one target, whatever its URL is. */
export function targetOf(run: Run): SimTarget {
  if (!targets.has(run)) targets.set(run, new SimTarget(run));
  return targets.get(run)!;
}
