import { types } from 'node:util';
import { type Copier, copyLeaf, type Leaf } from './values.js';

/** The pending changes to one object of the state. */
export interface Draft {
  /** What a command sees in place of the object. */
  readonly view: object;
  /** False only if the view certainly equals the object. */
  readonly mayDiffer: boolean;
  /**
   * Copies the new values, which may throw. Returns a function that changes the object and cannot
   * fail, or undefined if there is nothing to change.
   */
  prepare(copier: Copier): (() => void) | undefined;
}

/** Translates between the objects of the state and their views. Other values pass unchanged. */
export interface Views {
  viewOf(stored: unknown): unknown;
  storedOf(view: unknown): unknown;
}

/** Native code reads dates and bytes directly, so their view is a real copy. */
export class LeafDraft implements Draft {
  readonly view: Leaf;
  readonly mayDiffer = true;
  readonly #stored: Leaf;

  constructor(stored: Leaf) {
    this.#stored = stored;
    this.view = copyLeaf(stored);
  }

  prepare(): (() => void) | undefined {
    const stored = this.#stored;
    if (types.isDate(stored)) {
      const time = (this.view as Date).getTime();
      return Object.is(time, stored.getTime()) ? undefined : () => void stored.setTime(time);
    }
    const bytes = this.view as Uint8Array;
    return Buffer.compare(bytes, stored) === 0 ? undefined : () => stored.set(bytes);
  }
}
