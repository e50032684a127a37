import { InvalidArgumentError } from '../../common/errors.js';
import { canonical } from './canonical.js';
import type { AnsweredOperation, History, Operation, UnknownOperation } from './history.js';
import type { Model } from './model.js';

/** Indeterminate writes with identical effects, earliest call first. */
export interface UnknownClass<Input> {
  readonly input: Input;
  readonly operations: readonly UnknownOperation<Input>[];
}

/** One partition of a history, prepared for the search. */
export interface Problem<Input, Output> {
  /** The completed operations in call order. Other fields refer to them by position. */
  readonly known: readonly AnsweredOperation<Input, Output>[];
  readonly unknown: readonly UnknownClass<Input>[];
  /** Calls (position) and replies (position + number of operations), in time order. */
  readonly events: Int32Array;
  /** Per operation: 1 if it is read-only and may be placed anywhere. */
  readonly isReader: Uint8Array;
  /** Writes with a known log index, in log order; and, per operation, whether it is one of them. */
  readonly byLogIndex: Int32Array;
  readonly isIndexed: Uint8Array;
  /** Per reader: the minimum log index that its state must include, or -1. */
  readonly minIndex: Float64Array;
  /** Per reader: the writes that must precede it although they completed later. */
  readonly ownWrites: readonly (readonly number[] | undefined)[];
}

function refuse<Input, Output>(operation: Operation<Input, Output>, why: string): never {
  throw new InvalidArgumentError(`operation of ${operation.client}: ${why}`);
}

function check<Input, Output>(operation: Operation<Input, Output>, isReader: boolean): void {
  if (Number.isNaN(operation.invokedMs)) refuse(operation, 'its call has no time');
  if (operation.read !== undefined && !isReader) {
    refuse(operation, 'a read guarantee on an operation that changes the state');
  }
  if (operation.outcome !== 'ok') return;
  if (!(operation.returnedMs >= operation.invokedMs)) {
    refuse(operation, 'its reply precedes its call');
  }
  if (operation.logIndex !== undefined && operation.read !== undefined) {
    refuse(operation, 'a read has a log index');
  }
}

/** A read that may return stale data can be linearized before its call. */
function earliestMs<Input, Output>({ read, invokedMs }: AnsweredOperation<Input, Output>): number {
  const isBound =
    read === undefined || read.kind === 'linearizable' || read.kind === 'readAfterWrite';
  return isBound ? invokedMs : Number.NEGATIVE_INFINITY;
}

/** Sorts calls before replies with the same time, so they count as concurrent. */
function eventsOf<Input, Output>(known: readonly AnsweredOperation<Input, Output>[]): Int32Array {
  const count = known.length;
  const times = new Float64Array(2 * count);
  known.forEach((operation, i) => {
    times[i] = earliestMs(operation);
    times[count + i] = operation.returnedMs;
  });
  const timeOf = (event: number) => times[event] as number;
  const order = (a: number, b: number) => {
    const [first, second] = [timeOf(a), timeOf(b)];
    if (first !== second) return first < second ? -1 : 1;
    return a - b;
  };
  return Int32Array.from({ length: 2 * count }, (_, i) => i).sort(order);
}

function unknownClasses<Input>(operations: UnknownOperation<Input>[]): UnknownClass<Input>[] {
  const classes = new Map<string, UnknownOperation<Input>[]>();
  for (const operation of operations.sort((a, b) => a.invokedMs - b.invokedMs)) {
    const key = canonical(operation.input);
    const same = classes.get(key);
    if (same === undefined) classes.set(key, [operation]);
    else same.push(operation);
  }
  return [...classes.values()].map((same) => ({
    input: (same[0] as UnknownOperation<Input>).input,
    operations: same,
  }));
}

/** A client's own writes that were in flight when it called a read-after-write. */
function ownWritesOf<Input, Output>(
  known: readonly AnsweredOperation<Input, Output>[],
  isReader: Uint8Array,
): (readonly number[] | undefined)[] {
  const byClient = new Map<string, number[]>();
  return known.map((operation, i) => {
    const own = byClient.get(operation.client) ?? [];
    if (isReader[i] === 0) {
      own.push(i);
      byClient.set(operation.client, own);
    }
    if (operation.read?.kind !== 'readAfterWrite') return undefined;
    const underWay = own.filter((write) => (known[write]?.returnedMs ?? 0) >= operation.invokedMs);
    return underWay.length === 0 ? undefined : underWay;
  });
}

/** Throws InvalidArgumentError if the history is malformed. */
export function problemOf<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: History<Input, Output>,
): Problem<Input, Output> {
  const changesNothing = (operation: Operation<Input, Output>) =>
    model.changesNothing?.(
      operation.input,
      operation.outcome === 'ok' ? operation.output : undefined,
    ) ?? false;
  const known: AnsweredOperation<Input, Output>[] = [];
  const unknown: UnknownOperation<Input>[] = [];
  for (const operation of history) {
    const isReader = changesNothing(operation);
    check(operation, isReader);
    if (operation.outcome === 'ok') known.push(operation);
    else if (operation.outcome === 'unknown' && !isReader) unknown.push(operation);
  }
  known.sort((a, b) => a.invokedMs - b.invokedMs);
  // An operation with a log index is placed at that index, even if it is read-only.
  const isReader = Uint8Array.from(known, (operation) =>
    operation.logIndex === undefined && changesNothing(operation) ? 1 : 0,
  );
  const isIndexed = Uint8Array.from(known, ({ logIndex }) => (logIndex === undefined ? 0 : 1));
  const indexOf = (i: number) => known[i]?.logIndex ?? -1;
  return {
    known,
    unknown: unknownClasses(unknown),
    events: eventsOf(known),
    isReader,
    isIndexed,
    byLogIndex: Int32Array.from(known.keys())
      .filter((i) => isIndexed[i] === 1)
      .sort((a, b) => indexOf(a) - indexOf(b)),
    minIndex: Float64Array.from(known, ({ read }) => (read?.kind === 'stale' ? read.minIndex : -1)),
    ownWrites: ownWritesOf(known, isReader),
  };
}
