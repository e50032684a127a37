/**
 * Checks that the requests of the visitors are a linearizable history of the model. No search is
 * needed, because the OM's log is the witness of the order of the writes:
 *
 * - The model applies a request when the first member applies its entry. That must be between the
 *   call and the reply, and at most once. The reply must be what the model said at that moment.
 * - A request without an entry must get what the model says in some state between call and reply.
 * - A request whose result is unknown stays open for ever, and takes effect if its entry comes.
 *
 * The gateway reads the OM once or twice before it commits, to authorize the caller and to find the
 * source of a copy. Those reads may have seen any states between the call and the entry, in order.
 */
import type { Run } from '../run.js';
import { type Entry, type Plan, type Prediction, Refusal, type Reply, type View } from './calls.js';
import { type BucketEvent, Change } from './change.js';
import { describeMismatch, isSameReply } from './comparison.js';
import { EventQueues } from './events.js';
import type { Namespace } from './state.js';

const NAME = 'right replies';

/** An entry, and the number of the state to which it was applied. */
interface Position {
  readonly entry: Entry;
  readonly at: number;
}

export interface Request {
  readonly text: string;
  readonly predict: Prediction;
  /** The buckets that it reads. With none, it may read all. */
  readonly buckets: readonly string[];
  /** The number of the state at its call. */
  readonly from: number;
  /** Its entries that the OM has refused. The gateway may then have tried again. */
  readonly refused: Position[];
  applied?: Position;
  isAnswered?: true;
}

function orRefusal<Result>(use: () => Result): Result | Refusal {
  try {
    return use();
  } catch (error) {
    if (error instanceof Refusal) return error;
    throw error;
  }
}

const isPlan = (result: Reply | Plan | Refusal): result is Plan => 'commit' in result;
const replyOf = (result: Reply | Refusal): Reply =>
  result instanceof Refusal ? result.reply : result;

export class ReplyChecker {
  readonly webhook = new EventQueues();
  /** The one listener, if the run has it. */
  listener: { readonly queues: EventQueues; wants(event: BucketEvent): boolean } | undefined;
  /** The open requests, by the access key or the id that their entries have in the log. */
  readonly open = new Map<string, Request>();
  /** Every state so far. */
  readonly states: Namespace[] = [new Map()];
  answered = 0;
  readonly #run: Run;
  #clusterId: string | undefined;
  #isOver = false;

  constructor(run: Run) {
    this.#run = run;
  }

  get state(): Namespace {
    return this.states.at(-1)!;
  }

  /** False once the OM's log may have gone back, since the model knows only one history. */
  get isActive(): boolean {
    if (this.#clusterId === undefined) return false;
    const { tolerance, clusterId, successorIds, nowMs } = this.#run;
    this.#isOver ||=
      clusterId !== this.#clusterId ||
      successorIds.size > 0 ||
      tolerance.mayBeUndone({ startedMs: 0, endedMs: nowMs }) ||
      !tolerance.expectsRecovery();
    return !this.#isOver;
  }

  start(): void {
    this.#clusterId = this.#run.clusterId;
  }

  stop(): void {
    this.#isOver = true;
  }

  fail(message: string): void {
    if (this.isActive) this.#run.fail(NAME, message);
  }

  begin(text: string, buckets: readonly string[], predict: Prediction): Request {
    return { text, buckets, predict, from: this.states.length - 1, refused: [] };
  }

  /**
   * Judges a reply, and returns whether the result of the request is known now. `isExcused` says
   * that a fault can have caused this reply, whatever the state was.
   */
  end(request: Request, reply: Reply, isExcused: boolean): boolean {
    this.#run.note('client', `${request.text} -> ${reply.status}`);
    if (isExcused || !this.isActive) return false;
    request.isAnswered = true;
    this.answered++;
    const expected: Reply[] = [];
    for (const one of this.#repliesTo(request)) {
      if (isSameReply(one, reply)) return true;
      expected.push(one);
    }
    this.fail(`${request.text} ${describeMismatch(expected, reply)}`);
    return true;
  }

  noteRefused(request: Request, entry: Entry): void {
    request.refused.push({ entry, at: this.states.length - 1 });
  }

  /** The OM has applied an entry of this request. `mayBeRefused`: its result holds an error. */
  apply(request: Request, entry: Entry, mayBeRefused: boolean): void {
    const { text, isAnswered, applied } = request;
    if (isAnswered || applied) {
      this.fail(`${text} takes effect ${applied ? 'twice' : 'after its reply'}`);
      return;
    }
    request.applied = { entry, at: this.states.length - 1 };
    let refusal: Refusal | undefined;
    for (const [result, change] of this.#commits(request, request.applied)) {
      refusal = result instanceof Refusal ? result : undefined;
      if (refusal) continue;
      this.adopt(change);
      return;
    }
    if (refusal && mayBeRefused) return;
    const why = refusal ? `refuses it: ${refusal.reply.status}` : 'has no such write';
    this.fail(`${text} takes effect as ${JSON.stringify(entry.args)}, and the model ${why}`);
  }

  adopt(change: Change): void {
    this.states.push(change.buckets);
    for (const event of change.events) {
      if (event.ruleId !== undefined) this.webhook.expect(event);
      if (this.listener?.wants(event)) this.listener.queues.expect({ ...event, ruleId: undefined });
    }
  }

  /** The pairs of states that two reads can have seen until the state `to`, the likeliest first. */
  *#views({ from, buckets }: Request, to: number): Generator<View> {
    const isNew = (state: Namespace, at: number, all: Namespace[]): boolean =>
      at === 0 ||
      buckets.length === 0 ||
      buckets.some((name) => state.get(name) !== all[at - 1]!.get(name));
    const states = this.states.slice(from, to + 1).filter(isNew);
    for (let gap = 0; gap < states.length; gap++) {
      for (let at = 0; at + gap < states.length; at++) {
        yield { first: states[at]!, second: states[at + gap]! };
      }
    }
  }

  /** What the entry can have done, for each view that fits it. */
  *#commits(request: Request, { entry, at }: Position): Generator<[Reply | Refusal, Change]> {
    for (const view of this.#views(request, at)) {
      const plan = orRefusal(() => request.predict(view));
      if (!isPlan(plan) || plan.method !== entry.method || plan.fits?.(entry.args) === false)
        continue;
      const change = new Change(this.states[at]!, entry);
      yield [orRefusal(() => plan.commit(change)), change];
    }
  }

  *#repliesTo(request: Request): Generator<Reply> {
    if (request.applied !== undefined) {
      for (const [result] of this.#commits(request, request.applied)) yield replyOf(result);
      return;
    }
    for (const position of request.refused) {
      for (const [result] of this.#commits(request, position)) {
        if (result instanceof Refusal) yield result.reply;
      }
    }
    for (const view of this.#views(request, this.states.length - 1)) {
      const result = orRefusal(() => request.predict(view));
      if (!isPlan(result)) yield replyOf(result);
    }
  }
}
