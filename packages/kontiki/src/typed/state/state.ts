import { typeText } from '../../common/option-checks.js';
import { UnsupportedValueError } from '../errors.js';
import { CollectionDraft, SpareViews } from './collection-drafts.js';
import { type Draft, LeafDraft, type Views } from './draft.js';
import { ArrayDraft, ObjectDraft } from './object-drafts.js';
import {
  Copier,
  type CopyRules,
  isLeaf,
  isObject,
  type Kind,
  kindOf,
  type Leaf,
} from './values.js';

/** Is told of each object of the state just before it changes. */
export interface ChangeObserver {
  beforeChange(stored: object, kind: Kind): void;
}

/** The data of a typed state machine. No other code holds a reference into it. */
export class State {
  readonly root: object;
  /**
   * The objects that may be referred to from several places. A snapshot keeps their identity, or a
   * server that loaded it would change one copy where the others change all.
   */
  readonly shared: WeakSet<object>;
  readonly spareViews = new SpareViews();
  /** The snapshot being written, and the digest being taken. */
  observers: readonly ChangeObserver[] = [];

  constructor(root: object, shared: WeakSet<object>) {
    this.root = root;
    this.shared = shared;
  }

  /** Copies a value that the function `source` returned. Throws UnsupportedValueError. */
  static of(value: unknown, source: string): State {
    if (!isObject(value)) {
      throw new UnsupportedValueError(
        `${source} returned ${typeText(value)}, but commands change the state in place, so it ` +
          'must be an object, an array, a Map or a Set, such as { count: 0 }',
      );
    }
    const shared = new WeakSet<object>();
    const onShared = (copy: object) => void shared.add(copy);
    const root = new Copier({ replace: () => undefined, kindOf, onShared }).copy(value);
    return new State(root as object, shared);
  }
}

/** Of the objects that an edit visits, the first ones are those that other edits need too. */
const REUSED_MAX = 16;

interface Visited {
  readonly stored: object;
  readonly kind: Kind;
  readonly draft: Draft;
}

function draftOf(stored: object, kind: Kind, views: Views, spares: SpareViews): Draft {
  if (kind === 'map' || kind === 'set')
    return new CollectionDraft(stored as Set<unknown>, views, spares);
  if (kind === 'array') return new ArrayDraft(stored as unknown[], views);
  return isLeaf(kind) ? new LeafDraft(stored as Leaf) : new ObjectDraft(stored, views);
}

/**
 * One command's or query's access to the state. It reads and writes views, which record changes and
 * leave the state alone until it has ended. So there is nothing to undo when it throws, and its
 * cost depends only on what it visits.
 */
export class Edit implements Views, CopyRules {
  readonly #state: State;
  readonly #visited: Visited[] = [];
  /** By stored object, and by view. */
  readonly #known = new Map<object, Visited>();
  #shared: object[] | undefined;

  constructor(state: State) {
    this.#state = state;
  }

  get root(): unknown {
    return this.viewOf(this.#state.root);
  }

  viewOf(stored: unknown): unknown {
    if (!isObject(stored)) return stored;
    const known = this.#known.get(stored);
    if (known !== undefined) return known.draft.view;
    const kind = kindOf(stored);
    const visited = { stored, kind, draft: draftOf(stored, kind, this, this.#state.spareViews) };
    this.#visited.push(visited);
    this.#known.set(stored, visited).set(visited.draft.view, visited);
    return visited.draft.view;
  }

  storedOf(view: unknown): unknown {
    return isObject(view) ? (this.#known.get(view)?.stored ?? view) : view;
  }

  /** A value without views, to be encoded at once. Throws UnsupportedValueError. */
  plain(value: unknown): unknown {
    if (!isObject(value)) return value;
    const isUnchanged = !this.#visited.some(({ draft }) => draft.mayDiffer);
    return new Copier({
      replace: (one) => (isUnchanged ? this.#known.get(one)?.stored : undefined),
      kindOf: (one) => this.#known.get(one)?.kind ?? kindOf(one),
      onShared: () => undefined,
    }).copy(value);
  }

  /**
   * Checks and copies the new values, and returns a function that applies all changes. Throws
   * UnsupportedValueError.
   */
  prepare(): () => void {
    const copier = new Copier(this);
    const changes = this.#visited.map(({ draft }) => draft.prepare(copier));
    return () => {
      const { observers, shared } = this.#state;
      this.#shared?.forEach((object) => void shared.add(object));
      this.#visited.forEach(({ stored, kind }, i) => {
        const change = changes[i];
        if (change === undefined) return;
        for (const observer of observers) observer.beforeChange(stored, kind);
        change();
      });
    };
  }

  /** Lets later edits reuse the first views. Nothing of this edit may be used afterwards. */
  end(): void {
    const state = this.#state;
    let next: Edit | undefined;
    for (const { draft } of this.#visited.slice(0, REUSED_MAX)) {
      if (!(draft instanceof CollectionDraft)) continue;
      next ??= new Edit(state);
      draft.release(state.spareViews, next);
    }
  }

  /** A view that is assigned somewhere stands for its stored object, which may then be shared. */
  replace(value: object): object | undefined {
    const stored = this.#known.get(value)?.stored;
    if (stored !== undefined) this.onShared(stored);
    return stored;
  }

  kindOf(value: object): Kind {
    return kindOf(value);
  }

  onShared(object: object): void {
    this.#shared ??= [];
    this.#shared.push(object);
  }
}
