import {
  type CounterInput,
  checkLinearizability,
  counterModel,
  type History,
  type KeyValueInput,
  keyValueModel,
  type Model,
  plantViolation,
  type RegisterInput,
  randomHistory,
  registerModel,
  SeededRandom,
} from 'kontiki/testing';
import type { WorkloadDefaults } from '../options.js';

/** Only `inFlight` is used: the number of concurrent operations. */
export const HISTORY_DEFAULTS: WorkloadDefaults = {
  inFlight: 30,
  sizeBytes: 8,
  seconds: 1,
  warmupSeconds: 0,
};

const OPERATIONS = 10_000;
const REPEATS = 5;
const KEYS = 20;
const SEED = 42;

function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[values.length >> 1] ?? 0;
}

function measure<State, Input, Output>(
  what: string,
  model: Model<State, Input, Output>,
  history: History<Input, Output>,
): void {
  const times: number[] = [];
  let verdict = checkLinearizability(model, history);
  for (let i = 0; i < REPEATS; i++) {
    const startMs = performance.now();
    verdict = checkLinearizability(model, history);
    times.push(performance.now() - startMs);
  }
  const { result, steps } = verdict;
  const time = `${median(times).toFixed(0)} ms`.padStart(9);
  console.log(`${what.padEnd(46)}${time}  ${result}, ${steps} steps`);
}

function measureAll<State, Input, Output>(
  model: Model<State, Input, Output>,
  draw: (random: SeededRandom) => Input,
  clients: number,
): void {
  const kinds = [
    ['all completed', {}],
    ['2 % unknown', { unknown: 0.02 }],
    ['log indices, 30 % stale reads', { logIndices: true, stale: 0.3 }],
  ] as const;
  for (const [kind, shares] of kinds) {
    const random = new SeededRandom(SEED);
    const options = { model, random, operations: OPERATIONS, clients, draw, ...shares };
    const history = randomHistory(options);
    measure(`${model.name}, ${kind}`, model, history);
    let corrupted = history;
    // A single change may leave the history linearizable.
    for (let i = 0; i < 20; i++) corrupted = plantViolation(corrupted, random);
    measure(`${model.name}, ${kind}, corrupted`, model, corrupted);
  }
}

/** Time to a verdict (with its explanation), the median of five runs in this process. */
export function runHistories(clients: number): void {
  console.log(`${OPERATIONS} operations, ${clients} in flight, Node ${process.version}`);
  let written = 0;
  const registerDraw = (random: SeededRandom): RegisterInput<number> =>
    random.fraction() < 0.5 ? { kind: 'read' } : { kind: 'write', value: ++written };
  const counterDraw = (random: SeededRandom): CounterInput =>
    random.fraction() < 0.5 ? { kind: 'read' } : { kind: 'add', amount: 1 };
  const keyDraw = (random: SeededRandom): KeyValueInput => {
    const key = `k${Math.floor(random.fraction() * KEYS)}`;
    const some = () => `v${Math.floor(random.fraction() * 4)}`;
    const roll = random.fraction();
    if (roll < 0.5) return { kind: 'get', key };
    if (roll < 0.8) return { kind: 'put', key, value: some() };
    if (roll < 0.9) return { kind: 'delete', key };
    return { kind: 'compareAndSet', key, expected: some(), value: some() };
  };
  measureAll(registerModel(0), registerDraw, clients);
  measureAll(counterModel(), counterDraw, clients);
  measureAll(keyValueModel, keyDraw, clients);
}
