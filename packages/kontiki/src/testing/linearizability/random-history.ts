import type { SeededRandom } from '../../common/seeded-random.js';
import type { History, Operation, ReadGuarantee } from './history.js';
import type { Model } from './model.js';

export interface RandomHistoryOptions<State, Input, Output> {
  readonly model: Model<State, Input, Output>;
  readonly random: SeededRandom;
  readonly operations: number;
  /** The maximum number of concurrent operations. */
  readonly clients: number;
  readonly draw: (random: SeededRandom) => Input;
  /** The fractions of operations that are indeterminate and that fail. Default: 0. */
  readonly unknown?: number;
  readonly failed?: number;
  /** Whether writes report their log indices. */
  readonly logIndices?: boolean;
  /** The fraction of reads that may return stale data. Requires `logIndices`. */
  readonly stale?: number;
  /** The fraction of the remaining reads that must see their client's earlier writes. */
  readonly readAfterWrite?: number;
}

interface InFlight<Input, Output> {
  readonly at: number;
  readonly client: string;
  readonly input: Input;
  readonly invokedMs: number;
  readonly read: ReadGuarantee | undefined;
  readonly isUnknown: boolean;
  answer: { readonly output: Output; readonly logIndex: number | undefined } | undefined;
}

/**
 * Runs clients against a model, randomly interleaving calls, effects and replies. The history is
 * linearizable by construction, for testing and benchmarking checkers.
 */
class RandomRun<State, Input, Output> {
  readonly #options: RandomHistoryOptions<State, Input, Output>;
  readonly #history: Operation<Input, Output>[] = [];
  /** The operations in flight; each client has two adjacent slots. */
  readonly #clients: (InFlight<Input, Output> | undefined)[];
  /** Writes whose clients gave up. */
  readonly #abandoned: InFlight<Input, Output>[] = [];
  /** Per partition: all past states, each with the log index of the write that produced it. */
  readonly #states = new Map<string, { readonly state: State; readonly logIndex: number }[]>();
  #logIndex = 0;
  #nowMs = 0;

  constructor(options: RandomHistoryOptions<State, Input, Output>) {
    this.#options = options;
    this.#clients = Array.from({ length: options.clients }, () => undefined);
  }

  run(): History<Input, Output> {
    const { random, operations } = this.#options;
    let open = true;
    while (open) {
      this.#nowMs += 1 + Math.floor(random.fraction() * 2);
      const i = Math.floor(random.fraction() * this.#clients.length);
      const current = this.#clients[i];
      if (current === undefined) {
        if (this.#history.length < operations) this.#clients[i] = this.#invoke(`c${i >> 1}`);
      } else if (current.isUnknown) {
        this.#abandoned.push(current);
        this.#clients[i] = undefined;
      } else if (current.answer === undefined) {
        if (!this.#waitsForOwnWrite(current)) this.#takeEffect(current);
      } else {
        this.#return(current);
        this.#clients[i] = undefined;
      }
      this.#maybeLateEffect();
      open = this.#history.length < operations || this.#clients.some((one) => one !== undefined);
    }
    return this.#history;
  }

  #drawGuarantee(): ReadGuarantee | undefined {
    const { random, stale = 0, readAfterWrite = 0 } = this.#options;
    if (random.fraction() < stale) {
      if (random.fraction() < 0.3) return { kind: 'nonLinearizable' };
      return { kind: 'stale', minIndex: Math.floor(random.fraction() * (this.#logIndex + 1)) };
    }
    return random.fraction() < readAfterWrite ? { kind: 'readAfterWrite' } : undefined;
  }

  #waitsForOwnWrite({ read, client, at }: InFlight<Input, Output>): boolean {
    if (read?.kind !== 'readAfterWrite') return false;
    return this.#clients.some(
      (other) =>
        other?.client === client && other.at < at && !other.isUnknown && other.answer === undefined,
    );
  }

  #invoke(client: string): InFlight<Input, Output> | undefined {
    const { random, draw, model, unknown = 0, failed = 0 } = this.#options;
    const input = draw(random);
    const isRead = model.changesNothing?.(input, undefined) ?? false;
    const read = isRead ? this.#drawGuarantee() : undefined;
    const guarantee = read === undefined ? {} : { read };
    const call = { client, input, invokedMs: this.#nowMs, ...guarantee };
    const chance = random.fraction();
    const isFailed = chance < failed;
    const at = this.#history.push({ ...call, outcome: isFailed ? 'failed' : 'unknown' }) - 1;
    if (isFailed) return undefined;
    const isUnknown = chance < failed + unknown;
    return { at, client, input, invokedMs: this.#nowMs, read, isUnknown, answer: undefined };
  }

  #maybeLateEffect(): void {
    const { random } = this.#options;
    if (this.#abandoned.length === 0 || random.fraction() > 0.2) return;
    const at = Math.floor(random.fraction() * this.#abandoned.length);
    const [late] = this.#abandoned.splice(at, 1);
    if (late !== undefined && random.fraction() < 0.7) this.#takeEffect(late);
  }

  #takeEffect(operation: InFlight<Input, Output>): void {
    const { model, random } = this.#options;
    const part = model.partition?.(operation.input) ?? '';
    const states = this.#states.get(part) ?? [{ state: model.initial, logIndex: 0 }];
    this.#states.set(part, states);
    const { read } = operation;
    let from = states.length - 1;
    if (read?.kind === 'stale' || read?.kind === 'nonLinearizable') {
      // The read may see the newest state at or before minIndex, or any later state.
      const minIndex = read.kind === 'stale' ? read.minIndex : 0;
      while (from > 0 && (states[from]?.logIndex ?? 0) > minIndex) from--;
      from += Math.floor(random.fraction() * (states.length - from));
    }
    const { state } = states[from] as (typeof states)[number];
    const step = model.apply(state, operation.input);
    const isWrite = !(model.changesNothing?.(operation.input, undefined) ?? false);
    const logIndex = isWrite ? ++this.#logIndex : undefined;
    if (logIndex !== undefined) states.push({ state: step.state, logIndex });
    operation.answer = { output: step.output, logIndex };
  }

  #return({ at, client, input, invokedMs, read, answer }: InFlight<Input, Output>): void {
    if (answer === undefined) return;
    const guarantee = read === undefined ? {} : { read };
    const hasIndex = this.#options.logIndices === true && answer.logIndex !== undefined;
    this.#history[at] = {
      ...{ client, input, invokedMs, ...guarantee },
      outcome: 'ok',
      output: answer.output,
      returnedMs: this.#nowMs,
      ...(hasIndex ? { logIndex: answer.logIndex as number } : {}),
    };
  }
}

/** A linearizable history of random operations. */
export function randomHistory<State, Input, Output>(
  options: RandomHistoryOptions<State, Input, Output>,
): History<Input, Output> {
  return new RandomRun(options).run();
}

/**
 * Changes a few outputs or times, as a broken service might: a reply from another time, two swapped
 * replies, a reply before its cause, or a lost write. Most of the resulting histories are not
 * linearizable, but some still are.
 */
export function plantViolation<Input, Output>(
  history: History<Input, Output>,
  random: SeededRandom,
): History<Input, Output> {
  const changed = [...history];
  const answered = [...changed.keys()].filter((i) => changed[i]?.outcome === 'ok');
  const [one, other] = random.shuffle(answered);
  if (one === undefined || other === undefined) return changed;
  const [a, b] = [changed[one], changed[other]];
  if (a?.outcome !== 'ok' || b?.outcome !== 'ok') return changed;
  switch (Math.floor(random.fraction() * 5)) {
    case 0:
      changed[one] = { ...a, output: b.output };
      break;
    case 1:
      changed[one] = { ...a, output: b.output };
      changed[other] = { ...b, output: a.output };
      break;
    case 2: {
      // Move the operation in time, as if a clock were wrong.
      const { invokedMs, returnedMs } = b;
      changed[one] = { ...a, invokedMs, returnedMs };
      break;
    }
    case 3: {
      const { invokedMs, input, client } = a;
      changed[one] = { client, input, invokedMs, outcome: 'failed' };
      break;
    }
    default:
      // Make the operation complete immediately, earlier than it really did.
      changed[one] = { ...a, returnedMs: a.invokedMs };
  }
  return changed;
}
