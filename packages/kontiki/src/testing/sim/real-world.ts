import crypto from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers';
import timersPromises from 'node:timers/promises';
import { machineMeans, openFilesMax } from '../../runtime/index.js';
import { crc32c } from '../../storage/crc32c.js';
import { InvariantViolation } from './invariants/violation.js';

type Functions = Record<string, unknown>;

const RANDOM = ['randomBytes', 'randomFillSync', 'randomFill', 'randomInt', 'randomUUID'];
/** Methods of the global `crypto` object; the module's own functions call these. */
const WEB_RANDOM = ['randomUUID', 'getRandomValues'];
const TIMERS = ['setTimeout', 'setInterval', 'setImmediate'];

/** Large enough to load the native checksum module, which is read from a file on first use. */
const WARM_UP = new Uint8Array(4096);

/**
 * Keeps simulated code from using the real clock, timers, random numbers and files. Such a call
 * throws and fails the simulation. All simulations in a process share the guard.
 */
class RealWorldGuard {
  /** The first forbidden call since the guard was installed. */
  trespass: InvariantViolation | undefined;
  #users = 0;
  #undo: (() => void)[] = [];

  enter(): void {
    if (this.#users++ > 0) return;
    this.trespass = undefined;
    crc32c(WARM_UP);
    // These also read files on first use.
    openFilesMax();
    machineMeans();
    for (const name of TIMERS) {
      this.#forbid(globalThis as unknown as Functions, name, name);
      this.#forbid(timers as unknown as Functions, name, `timers ${name}`);
      this.#forbid(timersPromises as unknown as Functions, name, `timers/promises ${name}`);
    }
    this.#forbid(AbortSignal as unknown as Functions, 'timeout', 'AbortSignal.timeout');
    for (const name of WEB_RANDOM) {
      this.#forbid(globalThis.crypto as unknown as Functions, name, `crypto.${name}`);
    }
    for (const name of RANDOM) this.#forbid(crypto as unknown as Functions, name, `crypto.${name}`);
    for (const [name, value] of Object.entries(fs)) {
      if (typeof value !== 'function' || /^[A-Z_]/.test(name)) continue;
      this.#forbid(fs as unknown as Functions, name, `fs.${name}`);
    }
    for (const name of Object.keys(fs.promises)) {
      const functions = fs.promises as unknown as Functions;
      if (typeof functions[name] !== 'function') continue;
      this.#forbid(functions, name, `fs/promises ${name}`);
    }
    this.#forbid(Math as unknown as Functions, 'random', 'Math.random');
    this.#forbid(performance as unknown as Functions, 'now', 'performance.now');
    this.#forbid(process.hrtime as unknown as Functions, 'bigint', 'process.hrtime.bigint');
    const { bigint } = process.hrtime;
    this.#forbid(process as unknown as Functions, 'hrtime', 'process.hrtime');
    Object.assign(process.hrtime, { bigint });
    this.#forbid(process as unknown as Functions, 'uptime', 'process.uptime');
    this.#forbidDate();
    syncBuiltinESMExports();
  }

  leave(): void {
    if (--this.#users > 0) return;
    for (const undo of this.#undo.splice(0).reverse()) undo();
    syncBuiltinESMExports();
  }

  #forbid(owner: Functions, name: string, what: string): void {
    const before = Object.getOwnPropertyDescriptor(owner, name);
    const value = (): never => this.#refuse(what);
    Object.defineProperty(owner, name, { value, configurable: true, writable: true });
    this.#undo.push(() => {
      if (before === undefined) delete owner[name];
      else Object.defineProperty(owner, name, before);
    });
  }

  /** Creating a Date for a given time is allowed, since it does not read the clock. */
  #forbidDate(): void {
    const refuse = (what: string): never => this.#refuse(what);
    const RealDate = Date;
    globalThis.Date = class extends RealDate {
      constructor(...given: readonly unknown[]) {
        if (given.length === 0) refuse('new Date()');
        super(...(given as [number]));
      }
      static override now(): number {
        return refuse('Date.now');
      }
    } as DateConstructor;
    this.#undo.push(() => {
      globalThis.Date = RealDate;
    });
  }

  #refuse(what: string): never {
    const text = `${what} was called: simulated code must use its context instead`;
    const error = new InvariantViolation('determinism', text);
    this.trespass ??= error;
    throw error;
  }
}

export const REAL_WORLD = new RealWorldGuard();
