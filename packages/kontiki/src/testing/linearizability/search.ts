import type { Budget, Limit } from './budget.js';
import { isSameValue, keyOf } from './canonical.js';
import type { AnsweredOperation } from './history.js';
import { LinearizedSet } from './linearized-set.js';
import type { Model } from './model.js';
import type { Problem, UnknownClass } from './problem.js';
import { Sources } from './sources.js';
import { UsedUnknowns } from './used-unknowns.js';
import { Visited } from './visited.js';

/** The result of a search. Completed operations are >= 0, classes of indeterminate ones < 0. */
export interface SearchResult<State> {
  readonly kind: 'found' | 'none' | Limit;
  /** A linearization of all operations or, if there is none, the longest partial one. */
  readonly order: readonly number[];
  /** The state after `order`. */
  readonly state: State;
  /** The operation whose reply could not be produced, or -1. */
  readonly stuck: number;
}

const UNSEEN = Symbol('a state that nobody sees');

interface Frame<State> {
  readonly state: State;
  /** The length of the trail before the operation that led to this frame. */
  readonly trailStart: number;
  /**
   * The candidates for the next position, earliest reply first, since those are the most urgent.
   */
  readonly choices: readonly number[];
  /** An indeterminate operation may come next only if it was called by this time. */
  readonly repliedMs: number;
  isNew: boolean;
  /** Whether an unobserved write has been tried; such writes are interchangeable. */
  triedUnseen: boolean;
  nextChoice: number;
  nextClass: number;
}

/**
 * The Wing and Gong search with Lowe's memoization. An operation may come next if every operation
 * that completed before its call is already linearized. Three things make it fast: a read-only
 * operation is linearized without branching as soon as its reply fits; writes with a known log
 * index have a fixed order; and no search state is visited twice (see `Visited`).
 */
export class Search<State, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  readonly #problem: Problem<Input, Output>;
  readonly #budget: Budget;
  readonly #count: number;
  /**
   * A circular list of the calls and replies of operations not yet linearized; the last is its
   * head.
   */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #head: number;
  readonly #set: LinearizedSet;
  readonly #used: UsedUnknowns;
  readonly #visited = new Visited();
  readonly #sources: Sources<State, Input, Output>;
  /**
   * The current order of operations. A class of indeterminate operations is stored as -1 - class.
   */
  readonly #trail: number[] = [];
  readonly #frames: Frame<State>[] = [];
  readonly #isSameOutput: (expected: Output, answered: Output) => boolean;
  readonly #stateKey: (state: State) => unknown;
  readonly #byReply = (a: number, b: number) => this.#rankOf(a) - this.#rankOf(b);
  readonly #initials: readonly State[];
  readonly #unknownsMax: number;
  #indexed = 0;
  #state: State;
  /** Per operation: the rank of its reply among all replies. */
  readonly #replyRank: Int32Array;
  #best: SearchResult<State>;
  #bestRank = -1;
  #bestDepth = -1;

  /** `unknownsMax` limits the number of indeterminate operations that a linearization may use. */
  constructor(
    model: Model<State, Input, Output>,
    problem: Problem<Input, Output>,
    budget: Budget,
    initials: readonly State[] = [model.initial],
    unknownsMax = Number.POSITIVE_INFINITY,
  ) {
    this.#model = model;
    this.#unknownsMax = unknownsMax;
    this.#initials = initials;
    this.#problem = problem;
    this.#budget = budget;
    this.#count = problem.known.length;
    this.#head = 2 * this.#count;
    this.#next = new Int32Array(this.#head + 1);
    this.#previous = new Int32Array(this.#head + 1);
    this.#replyRank = new Int32Array(this.#count);
    this.#set = new LinearizedSet(this.#count);
    this.#used = new UsedUnknowns(problem.unknown.length);
    this.#isSameOutput = model.isSameOutput ?? isSameValue;
    this.#stateKey = model.stateKey ?? keyOf;
    this.#sources = new Sources(model, problem, this.#stateKey);
    this.#state = model.initial;
    this.#link();
    this.#best = this.#snapshot('none');
  }

  #link(): void {
    let last = this.#head;
    let rank = 0;
    for (const event of this.#problem.events) {
      this.#next[last] = event;
      this.#previous[event] = last;
      if (event >= this.#count) this.#replyRank[event - this.#count] = rank++;
      last = event;
    }
    this.#next[last] = this.#head;
    this.#previous[this.#head] = last;
  }

  /** Searches for one linearization, from any of the initial states. */
  run(): SearchResult<State> {
    let found: SearchResult<State> | undefined;
    const limit = this.#explore(() => {
      found = this.#snapshot('found');
      return true;
    });
    if (limit !== undefined) return { ...this.#snapshot(limit), stuck: -1 };
    return found ?? this.#best;
  }

  /** All possible states after the completed operations, or undefined if the budget runs out. */
  finalStates(): readonly State[] | undefined {
    const states = new Map<unknown, State>();
    const { known, isReader } = this.#problem;
    const writes = [...known.keys()].filter((i) => isReader[i] === 0);
    const callMs = (i: number) => known[i]?.invokedMs ?? 0;
    const lastCallMs = writes.reduce((last, i) => Math.max(last, callMs(i)), 0);
    this.#sources.keep(writes.filter((i) => (known[i]?.returnedMs ?? 0) >= lastCallMs));
    const limit = this.#explore(() => {
      states.set(this.#stateKey(this.#state), this.#state);
      return false;
    });
    return limit === undefined ? [...states.values()] : undefined;
  }

  /** Explores unvisited search states until `onComplete` accepts a linearization. */
  #explore(onComplete: () => boolean): Limit | undefined {
    for (const initial of this.#initials) {
      this.#state = initial;
      this.#arriveAt(initial, 0);
      for (let frame = this.#frames.at(-1); frame !== undefined; frame = this.#frames.at(-1)) {
        if (frame.isNew) {
          frame.isNew = false;
          if (this.#next[this.#head] === this.#head && onComplete()) return undefined;
        }
        const limit = this.#budget.reached;
        if (limit !== undefined) return limit;
        if (!this.#placeNext(frame)) this.#leave(frame);
      }
    }
    return undefined;
  }

  #snapshot(kind: SearchResult<State>['kind']): SearchResult<State> {
    const order = [...this.#trail];
    const answer = this.#firstReply();
    const stuck = answer === this.#head ? -1 : answer - this.#count;
    return { kind, order, state: this.#state, stuck };
  }

  /** The node of the earliest reply to an operation that is not yet linearized. */
  #firstReply(): number {
    let node = this.#next[this.#head] as number;
    while (node < this.#count) node = this.#next[node] as number;
    return node;
  }

  #rankOf(operation: number): number {
    return this.#replyRank[operation] as number;
  }

  #enter(trailStart: number): void {
    const choices: number[] = [];
    let node = this.#next[this.#head] as number;
    for (; node < this.#count; node = this.#next[node] as number) {
      if (this.#problem.isReader[node] === 0) choices.push(node);
    }
    choices.sort(this.#byReply);
    const due = node === this.#head ? undefined : this.#problem.known[node - this.#count];
    this.#frames.push({
      state: this.#state,
      trailStart,
      choices,
      repliedMs: due?.returnedMs ?? Number.POSITIVE_INFINITY,
      isNew: true,
      triedUnseen: false,
      nextChoice: 0,
      nextClass: 0,
    });
    const rank = due === undefined ? this.#count : this.#rankOf(node - this.#count);
    if (rank > this.#bestRank) {
      this.#bestRank = rank;
      this.#bestDepth = this.#frames.length;
    }
  }

  /** Backtracks after all choices of a frame have been tried. */
  #leave(frame: Frame<State>): void {
    // A deeper search would overwrite the best order, so it is copied only when backtracking.
    if (this.#frames.length === this.#bestDepth) {
      this.#best = this.#snapshot('none');
      this.#bestDepth = -1;
    }
    this.#frames.pop();
    this.#undoTo(frame.trailStart);
    const previous = this.#frames.at(-1);
    if (previous !== undefined) this.#state = previous.state;
  }

  /** Linearizes the next choice. Returns false if none is left. */
  #placeNext(frame: Frame<State>): boolean {
    const trailStart = this.#trail.length;
    const { choices, repliedMs } = frame;
    while (frame.nextChoice < choices.length) {
      const operation = choices[frame.nextChoice++] as number;
      if (!this.#isInLogOrder(operation)) continue;
      const isUnseen = this.#sources.isUnseenWrite(operation);
      if (isUnseen && frame.triedUnseen) continue;
      frame.triedUnseen ||= isUnseen;
      if (this.#placeWrite(operation, trailStart)) return true;
    }
    while (frame.nextClass < this.#problem.unknown.length) {
      const unknownClass = frame.nextClass++;
      if (this.#sources.isUnseenClass(unknownClass)) continue;
      if (this.#placeUnknown(unknownClass, repliedMs, trailStart)) return true;
    }
    return false;
  }

  #placeWrite(operation: number, trailStart: number): boolean {
    const { input, output } = this.#problem.known[operation] as AnsweredOperation<Input, Output>;
    this.#budget.steps++;
    const step = this.#model.apply(this.#state, input);
    if (!this.#isSameOutput(step.output, output)) return false;
    if (!this.#mayGoTo(step.state)) return false;
    if (this.#sources.isPlain) this.#placeUnseen(operation);
    this.#place(operation);
    return this.#arriveAt(step.state, trailStart);
  }

  /** Linearizes unobserved writes immediately before a write that overwrites the whole state. */
  #placeUnseen(before: number): void {
    const { known, isReader } = this.#problem;
    for (let node = this.#next[this.#head] as number; node < this.#count; ) {
      const operation = node;
      node = this.#next[operation] as number;
      if (operation === before || isReader[operation] === 1) continue;
      if (!this.#sources.isUnseenWrite(operation) || !this.#isInLogOrder(operation)) continue;
      const { input, output } = known[operation] as AnsweredOperation<Input, Output>;
      this.#budget.steps++;
      if (!this.#isSameOutput(this.#model.apply(this.#state, input).output, output)) continue;
      this.#place(operation);
      // Its reply may have been the next node.
      node = this.#next[this.#previous[operation] as number] as number;
    }
  }

  #isInLogOrder(operation: number): boolean {
    const { isIndexed, byLogIndex } = this.#problem;
    return isIndexed[operation] === 0 || byLogIndex[this.#indexed] === operation;
  }

  #placeUnknown(unknownClass: number, repliedMs: number, trailStart: number): boolean {
    if (this.#used.total >= this.#unknownsMax) return false;
    const { input, operations } = this.#problem.unknown[unknownClass] as UnknownClass<Input>;
    const next = operations[this.#used.countOf(unknownClass)];
    if (next === undefined || next.invokedMs > repliedMs) return false;
    this.#budget.steps++;
    const step = this.#model.apply(this.#state, input);
    if (!this.#mayGoTo(step.state)) return false;
    this.#used.add(unknownClass);
    this.#sources.unknown(unknownClass, -1);
    this.#trail.push(-1 - unknownClass);
    return this.#arriveAt(step.state, trailStart);
  }

  #mayGoTo(state: State): boolean {
    const key = this.#stateKey(this.#state);
    return this.#sources.mayLeave(key) || Object.is(key, this.#stateKey(state));
  }

  #arriveAt(state: State, trailStart: number): boolean {
    const before = this.#state;
    this.#state = state;
    this.#placeReaders();
    const key = this.#stateKey(state);
    const isUnseen = this.#sources.isUnseenState(key);
    if (this.#visited.enter(isUnseen ? UNSEEN : key, this.#set, this.#used)) {
      this.#enter(trailStart);
      return true;
    }
    this.#undoTo(trailStart);
    this.#state = before;
    return false;
  }

  /** Linearizes the read-only operations whose replies fit now; no later position is better. */
  #placeReaders(): void {
    const { known, isReader } = this.#problem;
    for (let node = this.#next[this.#head] as number; node < this.#count; ) {
      const operation = node;
      node = this.#next[operation] as number;
      if (isReader[operation] === 0 || !this.#mayRead(operation)) continue;
      const { input, output } = known[operation] as AnsweredOperation<Input, Output>;
      this.#budget.steps++;
      if (!this.#isSameOutput(this.#model.apply(this.#state, input).output, output)) continue;
      this.#place(operation);
      // Its reply may have been the next node.
      node = this.#next[this.#previous[operation] as number] as number;
    }
  }

  #mayRead(operation: number): boolean {
    const { minIndex, byLogIndex, known, ownWrites } = this.#problem;
    const least = minIndex[operation] as number;
    if (least >= 0 && this.#indexed < byLogIndex.length) {
      const next = known[byLogIndex[this.#indexed] as number]?.logIndex ?? 0;
      if (next <= least) return false;
    }
    return ownWrites[operation]?.every((write) => this.#set.has(write)) ?? true;
  }

  #place(operation: number): void {
    this.#unlink(operation);
    this.#unlink(operation + this.#count);
    this.#set.add(operation);
    this.#indexed += this.#problem.isIndexed[operation] as number;
    this.#trail.push(operation);
    this.#updateSources(operation, -1);
  }

  #updateSources(operation: number, count: 1 | -1): void {
    if (this.#problem.isReader[operation] === 1) this.#sources.reader(operation, count);
    else this.#sources.write(operation, count);
  }

  #undoTo(length: number): void {
    while (this.#trail.length > length) {
      const operation = this.#trail.pop() as number;
      if (operation < 0) {
        this.#used.remove(-1 - operation);
        this.#sources.unknown(-1 - operation, 1);
        continue;
      }
      this.#relink(operation + this.#count);
      this.#relink(operation);
      this.#set.remove(operation);
      this.#updateSources(operation, 1);
      this.#indexed -= this.#problem.isIndexed[operation] as number;
    }
  }

  #unlink(node: number): void {
    const next = this.#next[node] as number;
    const previous = this.#previous[node] as number;
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  /** In the reverse order of `#unlink`. */
  #relink(node: number): void {
    this.#next[this.#previous[node] as number] = node;
    this.#previous[this.#next[node] as number] = node;
  }
}
