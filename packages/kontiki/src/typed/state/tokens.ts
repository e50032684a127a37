/**
 * The state as a flat sequence of JSON values, parents before their content:
 *
 * - a string, a finite number, a boolean or null stands for itself;
 * - `[tag, value]` is any other scalar, as in `scalars.ts`;
 * - `[kind, count]` is a container, followed by its values, each after its key if it has one;
 * - either with a third element is an object that gets the next number, from 0;
 * - `['ref', number]` is another reference to such an object.
 */
import { InvalidInputError } from '../errors.js';
import { isJsonScalar, tagScalar, untagScalar } from './scalars.js';
import { type ChangeObserver, State } from './state.js';
import {
  append,
  type ContainerKind,
  type Content,
  contentOf,
  copyLeaf,
  emptyContainer,
  hasKeys,
  isLeaf,
  isObject,
  type Kind,
  kindOf,
  type Leaf,
} from './values.js';

/** A batch is a few milliseconds of work. */
const BATCH_CHARACTERS = 128 * 1024;
const TOKEN_CHARACTERS = 16;
/** A container of this size is copied only once, even if it changes after it was entered. */
const LARGE_COUNT = 1_000;

const CONTAINERS: readonly unknown[] = ['object', 'dictionary', 'array', 'map', 'set'];

/**
 * Reads the state as it was when the capture was made, while commands go on changing it: an object
 * is copied, shallowly, before its first change.
 */
export class Capture implements ChangeObserver {
  readonly #shared: WeakSet<object>;
  readonly #before = new Map<object, Content | Leaf>();
  readonly #numbers = new Map<object, number>();
  /** The containers being read. `next` counts keys and values alike. */
  readonly #open: { readonly content: Content; next: number }[];
  readonly #isCanonical: boolean;
  #objectCount = 0;

  /**
   * Members with equal states may differ in the objects that they only take to be shared. With
   * `isCanonical` every object has a number and none is marked, so their tokens are equal.
   */
  constructor({ root, shared }: State, isCanonical = false) {
    this.#isCanonical = isCanonical;
    this.#shared = shared;
    this.#open = [{ content: { keys: undefined, values: [root] }, next: 0 }];
  }

  beforeChange(stored: object, kind: Kind): void {
    if (this.#before.has(stored)) return;
    this.#before.set(stored, isLeaf(kind) ? copyLeaf(stored as Leaf) : contentOf(stored, kind));
  }

  /** The next tokens; none at the end. */
  nextBatch(): unknown[] {
    const batch: unknown[] = [];
    for (let size = 0; size < BATCH_CHARACTERS; ) {
      const top = this.#open.at(-1);
      if (top === undefined) break;
      const { keys, values } = top.content;
      const at = top.next++;
      const index = keys === undefined ? at : at >>> 1;
      if (index >= values.length) {
        this.#open.pop();
        continue;
      }
      const token = this.#tokenOf(keys !== undefined && at % 2 === 0 ? keys[index] : values[index]);
      const text: unknown = Array.isArray(token) ? token[1] : token;
      size += TOKEN_CHARACTERS + (typeof text === 'string' ? text.length : 0);
      batch.push(token);
    }
    return batch;
  }

  #tokenOf(value: unknown): unknown {
    if (!isObject(value)) return isJsonScalar(value) ? value : tagScalar(value);
    if (!this.#shared.has(value)) return this.#enter(value);
    const number = this.#numbers.get(value);
    if (number !== undefined) return ['ref', number];
    this.#numbers.set(value, this.#isCanonical ? this.#objectCount : this.#numbers.size);
    return this.#isCanonical ? this.#enter(value) : [...this.#enter(value), 1];
  }

  #enter(stored: object): readonly unknown[] {
    this.#objectCount++;
    const kind = kindOf(stored);
    const before = this.#before.get(stored);
    if (isLeaf(kind)) return tagScalar(before ?? stored);
    const content = (before as Content | undefined) ?? contentOf(stored, kind);
    if (content.values.length >= LARGE_COUNT) this.#before.set(stored, content);
    this.#open.push({ content, next: 0 });
    return [kind, content.values.length];
  }
}

interface Unfilled {
  readonly container: object;
  readonly kind: ContainerKind;
  /** The keys and values that are still to come. */
  missing: number;
  key: unknown;
}

/** Builds a state from the tokens of a `Capture`. */
export class StateBuilder {
  readonly #result: unknown[] = [];
  readonly #numbered: object[] = [];
  readonly #shared = new WeakSet<object>();
  readonly #open: Unfilled[] = [{ container: this.#result, kind: 'array', missing: 1, key: 0 }];

  /** Throws if a token is malformed. */
  add(batch: readonly unknown[]): void {
    for (const token of batch) {
      const parent = this.#open.at(-1);
      if (parent === undefined) throw new InvalidInputError('there is data after the state');
      if (--parent.missing === 0) this.#open.pop();
      const value = Array.isArray(token) ? this.#valueOf(token) : token;
      if (hasKeys(parent.kind) && parent.missing % 2 === 1) parent.key = value;
      else append(parent.container, parent.kind, parent.key, value);
    }
  }

  /** Throws if tokens are missing. */
  finish(): State {
    const [root] = this.#result;
    if (this.#open.length > 0 || !isObject(root)) throw new InvalidInputError('it ends too early');
    return new State(root, this.#shared);
  }

  #valueOf([tag, detail, isNumbered]: readonly unknown[]): unknown {
    if (tag === 'ref') {
      const known = this.#numbered[Number(detail)];
      if (known === undefined) throw new InvalidInputError('a reference leads nowhere');
      return known;
    }
    const value = CONTAINERS.includes(tag)
      ? this.#enter(tag as ContainerKind, Number(detail))
      : untagScalar(tag, detail);
    if (isNumbered !== undefined && isObject(value)) {
      this.#numbered.push(value);
      this.#shared.add(value);
    }
    return value;
  }

  #enter(kind: ContainerKind, count: number): object {
    const container = emptyContainer(kind);
    const missing = hasKeys(kind) ? 2 * count : count;
    if (missing > 0) this.#open.push({ container, kind, missing, key: undefined });
    return container;
  }
}
