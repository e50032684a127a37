import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect, isDeepStrictEqual } from 'node:util';
import { caseCount } from '../../common/case-count.test-support.js';
import { SeededRandom } from '../../common/seeded-random.js';
import { Edit, State } from './state.js';
import { Capture, StateBuilder } from './tokens.js';

function run<T>(state: State, command: (root: T) => void): void {
  const edit = new Edit(state);
  command(edit.root as T);
  edit.prepare()();
  edit.end();
}

function load(capture: Capture): State {
  const builder = new StateBuilder();
  for (let batch = capture.nextBatch(); batch.length > 0; batch = capture.nextBatch()) {
    builder.add(JSON.parse(JSON.stringify(batch)));
  }
  return builder.finish();
}

/** Text that shows the order of entries, and which objects are the same. */
function describe(value: unknown, seen = new Map<unknown, number>()): string {
  if (typeof value !== 'object' || value === null) return inspect(value);
  if (seen.has(value)) return `#${seen.get(value)}`;
  seen.set(value, seen.size);
  if (value instanceof Date || value instanceof Uint8Array) return inspect(value);
  const isCollection = value instanceof Map || value instanceof Set;
  const entries = isCollection ? [...value.entries()] : Object.entries(value);
  const size = isCollection ? `${value instanceof Map}${value.size}` : Array.isArray(value);
  return `${size}{${entries.map((pair) => pair.map((one) => describe(one, seen)).join(':'))}}`;
}

const KEYS = ['a', 'b', 'c', '7', '2', 'toString'];

function childrenOf(value: object): unknown[] {
  if (value instanceof Map) return [...value].flat();
  return value instanceof Set ? [...value] : Object.values(value);
}

function someObject(root: object, random: SeededRandom): object {
  const children = childrenOf(root).filter((one) => typeof one === 'object' && one !== null);
  const child = random.chance(65) ? random.pick(children) : undefined;
  return child === undefined ? root : someObject(child, random);
}

/** Makes one random change; the same one to equal states, given equal seeds. */
function change(root: object, random: SeededRandom): void {
  const makers = [
    () => random.below(3),
    () => ({ a: [1, 2, 3] }),
    () => [{}, 5, new Date(3)],
    () => new Map([['a', Uint8Array.of(1, 2)]]),
    () => new Set(['a', 'b']),
    () => someObject(root, random),
    () => random.pick([undefined, null, -0, Number.NaN, 5n, '\ud800']),
  ];
  const value = random.pick(makers)?.();
  const target = someObject(root, random);
  const name = random.pick(KEYS) ?? '';
  const key = random.chance(80) ? name : someObject(root, random);
  const among = (...changes: (() => unknown)[]) => void random.pick(changes)?.();
  if (target instanceof Date) target.setTime(random.below(9));
  else if (target instanceof Uint8Array) target[0] = random.below(9);
  else if (target instanceof Map || target instanceof Set) {
    const add = () => (target instanceof Map ? target.set(key, value) : target.add(key));
    among(
      add,
      add,
      add,
      () => target.delete(key),
      () => random.chance(30) && target.clear(),
    );
  } else if (Array.isArray(target)) {
    among(
      () => target.push(value, 1),
      () => target.pop(),
      () => target.shift(),
      () => target.unshift(value),
      () => target.splice(1, 2, value),
      () => target.reverse(),
    );
  } else {
    const set = () => Reflect.set(target, name, value);
    among(set, set, () => Reflect.deleteProperty(target, name));
  }
}

test('views behave as the real objects do, through aborts, snapshots and reloads', () => {
  for (let seed = 1; seed <= caseCount(25, 300); seed++) {
    const random = new SeededRandom(seed);
    const model = {};
    let state = State.of({}, 'initial');
    let pending: { capture: Capture; expected: string } | undefined;
    for (let step = 0; step < 40; step++) {
      const [changeSeed, count] = [random.nextUint32(), 1 + random.below(5)];
      const command = (root: object) => {
        const choices = new SeededRandom(changeSeed);
        for (let i = 0; i < count; i++) change(root, choices);
      };
      if (random.chance(25)) command(new Edit(state).root as object);
      else {
        command(model);
        run(state, (root: object) => {
          command(root);
          assert.equal(describe(root), describe(model), `the view, seed ${seed}`);
        });
      }
      assert.equal(describe(state.root), describe(model), `the state, seed ${seed}`);
      if (!random.chance(20)) continue;
      if (pending === undefined) {
        pending = { capture: new Capture(state), expected: describe(model) };
        state.observers = [pending.capture];
      } else {
        assert.equal(describe(load(pending.capture).root), pending.expected, `seed ${seed}`);
        pending = undefined;
        state = load(new Capture(state));
      }
    }
  }
});

test('a command visits only what it uses, however large the state is', () => {
  const state = State.of({ map: new Map([[1, { n: 1 }]]), queue: [1, 2, 3] }, 'initial');
  const root = state.root as { map: Map<number, { n: number }>; queue: number[] };
  for (const method of ['keys', 'values', 'entries', 'forEach', Symbol.iterator]) {
    Reflect.set(root.map, method, () => assert.fail('the map was scanned'));
  }
  Object.defineProperty(root.queue, 1, { get: () => assert.fail('the queue was moved') });
  const view = new Edit(state).root as typeof root;
  view.map.get(1)!.n++;
  view.map.delete(1);
  view.queue.push(view.queue.shift()!);
  assert.deepEqual([view.map.size, view.queue.length, view.queue[2]], [0, 3, 1]);
  assert.deepEqual([root.map.get(1), root.queue[0]], [{ n: 1 }, 1]);
});

test('a snapshot comes in small batches, and misses the changes made between them', () => {
  const entries = Array.from({ length: 20_000 }, (_, i) => [i, { n: i }] as const);
  const state = State.of(new Map(entries), 'initial');
  const capture = new Capture(state);
  state.observers = [capture];
  const builder = new StateBuilder();
  let batches = 0;
  for (let batch = capture.nextBatch(); batch.length > 0; batch = capture.nextBatch()) {
    builder.add(batch);
    run(state, (map: Map<number, { n: number }>) => {
      map.get(19_999)!.n++;
      map.delete(15_000 + batches++);
    });
  }
  assert.equal(batches, 10);
  assert.deepEqual(builder.finish().root, new Map(entries));
});

test('a chain of any depth is stored and loaded', () => {
  type Link = { next: Link | undefined };
  let chain: Link | undefined;
  for (let i = 0; i < 30_000; i++) chain = { next: chain };
  let length = 0;
  const loaded = load(new Capture(State.of(chain, 'initial'))).root as Link;
  for (let link: Link | undefined = loaded; link; link = link.next) length++;
  assert.equal(length, 30_000);
});

test('a value that cannot be stored fails the whole command', () => {
  const state = State.of({ list: [] }, 'initial');
  for (const value of [() => 1, Symbol('s'), new URL('a:b'), new (class Account {})(), /a/]) {
    const command = (root: { list: unknown[]; first?: number }) => {
      root.first = 1;
      root.list.push({ value });
    };
    assert.throws(() => run(state, command), { code: 'KONTIKI_UNSUPPORTED_VALUE' });
  }
  assert.throws(() => run(state, (root: { list: number[] }) => (root.list[4e9] = 1)), /holes/);
  assert.deepEqual(state.root, { list: [] });
});

test('__proto__ is an ordinary key', () => {
  const state = State.of({}, 'initial');
  const key: string = '__proto__';
  run(state, (root: Record<string, unknown>) => {
    assert.equal(root[key], undefined);
    root[key] = { admin: true };
  });
  const { root } = load(new Capture(state));
  assert.deepEqual(Object.entries(root), [[key, { admin: true }]]);
  assert.equal(Object.getPrototypeOf(root), Object.prototype);
});

test('the state keeps no reference to what it was given', () => {
  const defaults = Object.freeze({ tags: [1] });
  const state = State.of({ a: defaults }, 'initial');
  run(state, (root: { b?: object }) => (root.b = defaults));
  run(state, (root: { b: { tags: number[] } }) => root.b.tags.push(2));
  assert.deepEqual([defaults, state.root], [{ tags: [1] }, { a: defaults, b: { tags: [1, 2] } }]);
});

test('views compare by their content, with each other and with plain data', () => {
  const values = () => [
    ...[new Set(), new Set([1]), new Set([2]), new Set([{ a: 1 }]), new Set([{ a: 2 }])],
    ...[new Map(), new Map([[1, 1]]), new Map([[1, 2]]), new Map([[{ a: 1 }, new Set([1])]])],
    ...[[], [1], [new Map([[1, 1]])], {}, { a: new Set([1]) }, { a: new Set([2]) }],
  ];
  const views = new Edit(State.of({ a: values(), b: values() }, 'initial')).root;
  const { a, b } = views as { a: unknown[]; b: unknown[] };
  const table = (left: unknown[], right: unknown[]) =>
    left.map((one) => right.map((other) => isDeepStrictEqual(one, other)));
  const expected = table(values(), values());
  assert.deepEqual(table(a, b), expected);
  assert.deepEqual(table(a, values()), expected);
  assert.deepEqual(table(values(), b), expected);
  (a[1] as Set<number>).add(2).delete(1);
  assert.equal(isDeepStrictEqual(a[1], b[2]), true);
});

test('an iterator of a view goes on after it was left early', () => {
  const collections = () => [new Set([1, 2, 3]), new Map([1, 2, 3].map((key) => [key, -key]))];
  const rests = (all: ReturnType<typeof collections>) =>
    all.flatMap((one) =>
      [one.keys(), one.values(), one.entries(), one[Symbol.iterator]()].map((iterator) => {
        const [first] = iterator;
        return [first, [...iterator]];
      }),
    );
  const views = new Edit(State.of(collections(), 'initial')).root;
  assert.deepEqual([...rests(views as ReturnType<typeof collections>)], rests(collections()));
});

test('a view that is used again shows nothing of an edit that was given up', () => {
  const state = State.of(new Map([['a', 1]]), 'initial');
  const [first, second] = [new Edit(state), new Edit(state)];
  const view = (first.root as Map<string, number>).set('b', 2);
  first.end();
  assert.equal(second.root, view);
  assert.deepEqual([view.size, [...view]], [1, [['a', 1]]]);
});

/** Wine runs these tests on Node 22, because Node 26 does not start there. */
const INSERTS = { skip: !('getOrInsert' in Map.prototype) && "this Node's Map has no getOrInsert" };

test('a Map advises no copy for an insertion, which would not change the state', INSERTS, () => {
  run<Map<string, number>>(new State(new Map()), (map) => {
    for (const name of ['getOrInsert', 'getOrInsertComputed']) {
      const insert = () => Reflect.get(map, name).call(map, 'a', () => 1);
      assert.throws(insert, { message: `the state has no method ${name}: use has and set` });
    }
  });
});
