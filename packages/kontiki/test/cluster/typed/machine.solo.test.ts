import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deserialize, serialize } from 'node:v8';
import { z } from 'zod';
import {
  CommandError,
  connect,
  defineStateMachine,
  InvalidInputError,
  type StateMachineDefinition,
  UnknownCommandError,
} from '#src/index.js';
import {
  checkStateMachine,
  counterModel,
  drawScenario,
  MiniCluster,
  simulate,
} from '#src/testing/index.js';
import { ODD_VALUES } from '#src/typed/odd-values.test-support.js';

class Overdrawn extends Error {
  readonly code = 'OVERDRAWN';
  missing = 0;
}

const Deposit = z.object({ id: z.string().trim(), cents: z.int().positive().default(100) });

const bank = defineStateMachine({
  initial: () => ({ accounts: new Map<string, number>(), notes: [] as unknown[] }),
  errors: { Overdrawn },
  schemas: { deposit: Deposit, balance: z.string().refine(async (id) => id !== 'secret') },
  commands: {
    deposit({ accounts }, { id, cents }: z.output<typeof Deposit>) {
      accounts.set(id, (accounts.get(id) ?? 0) + cents);
      return accounts.get(id) ?? 0;
    },
    payOut({ accounts }, { id, cents }: { id: string; cents: number }) {
      const missing = cents - (accounts.get(id) ?? 0);
      accounts.delete(id);
      if (missing > 0) throw Object.assign(new Overdrawn('insufficient funds'), { missing });
    },
    fail(state) {
      state.notes.push('lost');
      throw Object.assign(new RangeError('no'), { code: 7, callback: () => 1 });
    },
    note: ({ notes }, value: unknown) => notes.push(value),
    stamp({ notes }, _: undefined, { now, random, uuid }) {
      const stamp = { now, random: random(), uuid: uuid() };
      notes.push(stamp);
      return stamp;
    },
    late: (state) => Promise.resolve(state.notes.push('lost')),
  },
  queries: {
    balance: ({ accounts }, id: string) => accounts.get(id) ?? 0,
    all: (state) => state,
    reversed: ({ notes }) => notes.reverse(),
  },
});

function clusterOf(definition: () => StateMachineDefinition, servers = 1) {
  return MiniCluster.start({ servers, stateMachine: (_id, _group, on) => definition().create(on) });
}

test('a thrown error reaches the caller, and leaves the state as it was', async () => {
  await using cluster = await clusterOf(() => bank, 3);
  await using client = await connect(bank, cluster.client());
  const balance: number = await client.deposit({ id: 'a', cents: 500 });
  await client.deposit({ id: 'b' });
  await assert.rejects(client.payOut({ id: 'a', cents: balance + 1 }), (error) => {
    assert.ok(error instanceof Overdrawn);
    assert.deepEqual(
      [error.message, error.code, error.missing],
      ['insufficient funds', 'OVERDRAWN', 1],
    );
    return true;
  });
  await assert.rejects(client.fail(), (error) => {
    assert.ok(error instanceof CommandError);
    assert.deepEqual([error.name, error.message, error.code], ['RangeError', 'no', 7]);
    return true;
  });
  await assert.rejects(client.late(), /late returned a promise/);
  const { accounts, notes } = await client.all();
  assert.deepEqual([[...accounts].flat(), notes], [['a', 500, 'b', 100], []]);
});

test('values keep their types, calls their order, and a query changes nothing', async () => {
  await using cluster = await clusterOf(() => bank);
  await using client = await connect(bank, cluster.client());
  const values = [new Map([[1n, new Set([new Date(1)])]]), Uint8Array.of(1), undefined];
  const [, , , reversed] = await Promise.all([
    ...values.map((one) => client.note(one)),
    client.reversed(),
  ]);
  assert.deepEqual(reversed, values.toReversed());
  assert.deepEqual((await client.all()).notes, values);
});

test('invalid input and unknown commands are refused before they are logged', async () => {
  await using cluster = await clusterOf(() => bank);
  await using client = await connect(bank, cluster.client());
  const logIndex = async () => (await client.raft.io().send(bank.encode('note', 1))).logIndex;
  const before = await logIndex();
  await assert.rejects(client.deposit({ id: 'a', cents: -1 }), (error) => {
    assert.ok(error instanceof InvalidInputError);
    assert.match(error.message, /^invalid input for deposit: cents: /);
    return true;
  });
  await assert.rejects(client.balance('secret'), InvalidInputError);
  // @ts-expect-error the id must be a string
  await assert.rejects(client.deposit({ id: 1 }), InvalidInputError);
  // @ts-expect-error there is no such option
  await assert.rejects(client.balance('a', { timeout: 1 }), /did you mean "timeoutMs"/);
  const newer = defineStateMachine({ initial: () => ({}), commands: { audit() {} } });
  await using other = await connect(newer, cluster.client());
  await assert.rejects(other.audit(), UnknownCommandError);
  await assert.rejects(client.raft.io().send('{}'), /not a call of a typed state machine/);
  // At most the entry that records the commit index lies between.
  assert.ok((await logIndex()) <= before + 2);
  assert.equal(await client.deposit({ id: ' a ' }), 100);
  assert.equal(await client.balance('a'), 100);
});

test('time and random numbers are the same on every server', async () => {
  await using cluster = await clusterOf(() => bank, 3);
  await using client = await connect(bank, cluster.client());
  const fromMs = Date.now();
  const stamps = [await client.stamp(), await client.stamp()] as const;
  assert.ok(stamps[0].now >= fromMs && stamps[1].now >= stamps[0].now);
  assert.notEqual(stamps[0].random, stamps[1].random);
  assert.match(stamps[0].uuid, /^\w{8}-\w{4}-4\w{3}-[89ab]\w{3}-\w{12}$/);
  for (const { id } of cluster.peers) {
    const reply = await client.raft.io().sendReadOnly(bank.encode('reversed'), { serverId: id });
    assert.deepEqual(bank.decode(reply.message), stamps.toReversed());
  }
});

test('a definition passes checkStateMachine, also with a codec of its own', async () => {
  const list = defineStateMachine({
    codec: { encode: serialize, decode: deserialize },
    initial: () => [] as { n: number }[],
    commands: { add: (items, n: number) => items[items.push({ n }) - 1] },
    queries: { all: (items) => items },
  });
  assert.deepEqual(list.encode('add', 1).subarray(7), serialize(1));
  const reports = [
    await checkStateMachine(
      {
        create: bank.create,
        *transactions(random) {
          for (;;) {
            const input = { id: `a${random.below(3)}`, cents: random.below(9) };
            yield bank.encode(random.chance(60) ? 'deposit' : 'payOut', input);
            if (random.chance(30)) yield bank.encode(random.chance(50) ? 'stamp' : 'fail');
          }
        },
        queries: [bank.encode('all')],
      },
      { runs: 1, transactions: 10 },
    ),
    await checkStateMachine(
      {
        create: list.create,
        *transactions(random) {
          for (;;) yield list.encode('add', random.below(9));
        },
        queries: [list.encode('all')],
      },
      { runs: 1, transactions: 2 },
    ),
  ];
  assert.deepEqual(
    reports.map(({ hasSnapshots }) => hasSnapshots),
    [true, true],
  );
});

test('a definition runs in the simulator', async () => {
  const counter = defineStateMachine({
    initial: () => ({ count: 0, at: new Date(0), id: '' }),
    commands: {
      add(state, _: undefined, { now, uuid }) {
        Object.assign(state, { at: new Date(now), id: uuid() });
        return ++state.count;
      },
    },
    queries: { read: ({ count }) => count },
  });
  for (const seed of [1]) {
    const { failure, operations } = await simulate(drawScenario(seed, 1500), {
      workload: {
        stateMachine: counter.create,
        model: counterModel(),
        draw: (random) =>
          random.chance(50) ? ({ kind: 'add', amount: 1 } as const) : ({ kind: 'read' } as const),
        isRead: ({ kind }) => kind === 'read',
        encode: ({ kind }) => counter.encode(kind),
        decode: (message) => Number(counter.decode(message)),
      },
    });
    assert.ifError(failure);
    assert.ok(operations > 0);
  }
});

test('an invalid definition is refused with its reason', () => {
  const valid = { initial: () => ({}), commands: { add() {} } };
  const cases: readonly (readonly [object, RegExp])[] = [
    [{ querys: {} }, /unknown option "querys"; did you mean "queries"/],
    [{ initial: new Map() }, /"initial" must be a function, not an instance of Map/],
    [{ commands: { async add() {} } }, /"add" must be synchronous/],
    [{ commands: { close() {} } }, /"close" needs another name/],
    [{ queries: { add() {} } }, /has the name of a command/],
    [{ schemas: { ad: z.string() } }, /did you mean "add"/],
    [{ schemas: { add: {} } }, /does not implement Standard Schema/],
    [{ version: 3, previous: bank }, /must be one higher/],
    [{ version: 2, migrate: () => ({}) }, /needs "previous"/],
    [{ initial: () => 0 }, /initial returned a number/],
  ];
  for (const [change, message] of cases) {
    assert.throws(() => defineStateMachine({ ...valid, ...change }).create(), message);
  }
});

test('nothing that a command or a query throws stops the group', async () => {
  const raise = (state: { count: number }, what: string) => {
    state.count++;
    throw ODD_VALUES[what]!();
  };
  const odd = defineStateMachine({
    initial: () => ({ count: 0 }),
    commands: { raise, add: (state) => ++state.count },
    queries: { ask: raise },
  });
  await using cluster = await clusterOf(() => odd);
  await using client = await connect(odd, cluster.client());
  for (const what of Object.keys(ODD_VALUES)) {
    await assert.rejects(client.raise(what), CommandError, what);
    await assert.rejects(client.ask(what), CommandError, what);
  }
  assert.equal(await client.add(), 1);
});
