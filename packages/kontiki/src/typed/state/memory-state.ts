import { requireSynchronous, type StateAccess, type TypedState } from '../interpreter.js';
import type { Program } from '../program.js';
import { Edit, State } from './state.js';
import { Capture } from './tokens.js';

/** The state of a typed state machine in memory. */
export class MemoryState implements TypedState {
  version: number;
  nowMs: number;
  #state: State | undefined;

  constructor(version = 0, nowMs = 0, state: State | undefined = undefined) {
    this.version = version;
    this.nowMs = nowMs;
    this.#state = state;
  }

  create(program: Program): void {
    this.#state = State.of(program.initial(), 'initial');
  }

  migrate(steps: readonly ((state: unknown) => unknown)[], isTrial: boolean): void {
    let state = this.#state;
    for (const step of steps) {
      const migrated = step(State.of(state?.root, 'migrate').root);
      requireSynchronous(migrated, 'migrate');
      state = State.of(migrated, 'migrate');
    }
    if (!isTrial) this.#state = state;
  }

  access(program: Program): StateAccess {
    return new Edit(this.#state ?? State.of(program.initial(), 'initial'));
  }

  /** Calls `read` at once with the state as it is now. Commands may go on until it settles. */
  async captured<T>(
    isCanonical: boolean,
    read: (capture: Capture | undefined) => Promise<T>,
  ): Promise<T> {
    const state = this.#state;
    if (state === undefined) return read(undefined);
    const capture = new Capture(state, isCanonical);
    state.observers = [...state.observers, capture];
    try {
      return await read(capture);
    } finally {
      state.observers = state.observers.filter((observer) => observer !== capture);
    }
  }
}
