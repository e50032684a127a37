import assert from 'node:assert/strict';
import { test } from 'node:test';
import { caseCount } from '../../common/case-count.test-support.js';
import { messageOf } from '../../common/errors.js';
import { SeededRandom } from '../../common/seeded-random.js';
import { nodeRuntime } from '../../runtime/index.js';
import { isLinearizableByForce } from './brute-force.test-support.js';
import { checkLinearizability } from './check.js';
import { type Contradiction, shrinkContradiction } from './contradiction.js';
import { describeVerdict } from './describe.js';
import type { AnsweredOperation, History, Operation } from './history.js';
import type { Model } from './model.js';
import { type CounterInput, counterModel } from './models/counter.js';
import { type KeyValueInput, keyValueModel } from './models/key-value.js';
import { type RegisterInput, registerModel } from './models/register.js';
import { plantViolation, type RandomHistoryOptions, randomHistory } from './random-history.js';
import { forget, prefixUpTo } from './shortest-prefix.js';
import type { Explanation } from './verdict.js';

const ROUNDS = caseCount(300, 1_500);

function someOf<T>(random: SeededRandom, values: readonly T[]): T {
  return random.pick(values) as T;
}

const drawRegister = (random: SeededRandom): RegisterInput<number> =>
  random.fraction() < 0.5 ? { kind: 'read' } : { kind: 'write', value: someOf(random, [1, 2, 3]) };

const drawCounter = (random: SeededRandom): CounterInput =>
  random.fraction() < 0.4 ? { kind: 'read' } : { kind: 'add', amount: someOf(random, [1, 1, 2]) };

const drawKeyValue = (random: SeededRandom): KeyValueInput => {
  const key = someOf(random, ['a', 'b']);
  const value = someOf(random, ['x', 'y']);
  const expected = someOf(random, ['x', 'y', undefined]);
  return someOf<KeyValueInput>(random, [
    { kind: 'get', key },
    { kind: 'put', key, value },
    { kind: 'delete', key },
    { kind: 'compareAndSet', key, expected, value },
  ]);
};

/**
 * Checks that a contradiction holds in every state regardless of other operations, and is minimal.
 */
function checkContradiction<State, Input, Output>(
  model: Model<State, Input, Output>,
  stuck: AnsweredOperation<Input, Output>,
  { answers, others, states }: Contradiction<State, Input, Output>,
): void {
  assert.ok(answers.includes(stuck));
  const holds = (needed: readonly Operation<Input, Output>[]) => {
    const forgotten = answers.filter((one) => !needed.includes(one)).map(forget);
    const all = [...others, ...forgotten, ...needed];
    return states.every((initial) => !isLinearizableByForce({ ...model, initial }, all));
  };
  assert.equal(holds(answers), true);
  for (const one of answers) {
    assert.equal(holds(answers.filter((other) => other !== one)), false);
  }
}

/** Also shrinks with small windows, whose initial states must include all possible ones. */
function checkShrinking<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: History<Input, Output>,
  { stuck, contradiction }: Explanation<Input, Output>,
): void {
  const answered = history
    .filter((one) => one.outcome === 'ok')
    .filter(({ returnedMs }) => returnedMs <= stuck.returnedMs && model.partition === undefined)
    .sort((a, b) => a.returnedMs - b.returnedMs);
  assert.ok(contradiction.includes(stuck));
  if (answered.at(-1) !== stuck) return;
  const prefix = prefixUpTo(history, answered, answered.length - 1);
  for (const windows of [[], [1, 2, 3]]) {
    const options = { clock: nodeRuntime().clock, timeLimitMs: 60_000, windows };
    checkContradiction(model, stuck, shrinkContradiction(model, prefix, options));
  }
}

/** Compares both checkers on intact and corrupted histories. */
function compare<State, Input, Output>(
  model: Model<State, Input, Output>,
  draw: (random: SeededRandom) => Input,
  options: Pick<
    RandomHistoryOptions<State, Input, Output>,
    'logIndices' | 'stale' | 'readAfterWrite'
  >,
): void {
  const counts = { good: 0, bad: 0 };
  const check = (history: History<Input, Output>, isGood: boolean) => {
    const expected = isLinearizableByForce(model, history);
    const verdict = checkLinearizability(model, history);
    const text = describeVerdict(model, verdict);
    assert.equal(verdict.result, expected ? 'linearizable' : 'violation', text);
    if (isGood) assert.ok(expected, text);
    counts[expected ? 'good' : 'bad']++;
    if ('explanation' in verdict) checkShrinking(model, history, verdict.explanation);
  };
  for (let seed = 1; seed <= ROUNDS; seed++) {
    const random = new SeededRandom(seed);
    const clients = 1 + Math.floor(random.fraction() * 4);
    const operations = 2 + Math.floor(random.fraction() * 5);
    const shares = { unknown: 0.2, failed: 0.1, ...options };
    const history = randomHistory({ model, random, operations, clients, draw, ...shares });
    try {
      check(history, true);
      check(plantViolation(history, random), false);
    } catch (error) {
      throw new Error(`seed ${seed}: ${messageOf(error)}`, { cause: error });
    }
  }
  assert.ok(counts.good > ROUNDS && counts.bad > ROUNDS / 8, JSON.stringify(counts));
}

for (const [name, options] of [
  ['plain', { logIndices: false, stale: 0, readAfterWrite: 0 }],
  [
    'with log indices and all kinds of reads',
    { logIndices: true, stale: 0.5, readAfterWrite: 0.5 },
  ],
] as const) {
  test(`small register histories get the same verdict as by brute force, ${name}`, () => {
    compare(registerModel(0), drawRegister, options);
  });
  test(`small counter histories get the same verdict as by brute force, ${name}`, () => {
    compare(counterModel(), drawCounter, options);
  });
  test(`small key-value histories get the same verdict as by brute force, ${name}`, () => {
    compare(keyValueModel, drawKeyValue, options);
  });
}
