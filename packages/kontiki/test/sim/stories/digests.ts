import { defineStateMachine } from '#src/index.js';
import { StoreClient, StoreStateMachine } from '#src/recipes/index.js';
import { OUTCOMES } from '#src/statemachine/outcomes.js';
import type { StateMachine } from '#src/statemachine/types.js';
import { check } from '#src/testing/sim/invariants/violation.js';
import { filesOf, SHORT_LOG, type Stage } from './stage.js';

/** `last` refers to an object of the list, and later to one that was only once shared. */
const bankWith = (fee: (index: number) => number) =>
  defineStateMachine({
    initial: () => ({ cents: 0, list: [{ n: 0 }, { n: 1 }], last: { n: 0 } }),
    commands: {
      add(state, _: undefined, { index }) {
        state.cents += 10 - fee(index);
        state.list = [...state.list.slice(-3), { n: state.cents }];
        state.last = state.list[1]!;
      },
    },
    queries: { cents: ({ cents }) => cents },
  });
const bank = bankWith(() => 0);

/** The server looks for the outcomes when it starts, and the machine sets them with each apply. */
function withoutOutcomes(machine: StateMachine): StateMachine {
  const outcomes = machine[OUTCOMES];
  const apply = machine.applyTransaction.bind(machine);
  machine[OUTCOMES] = undefined;
  machine.applyTransaction = (context) => {
    machine[OUTCOMES] = outcomes;
    return apply(context);
  };
  return machine;
}

/** What each member says of the states, as `status` and `doctor` get it. */
async function expectNamed(
  stage: Stage,
  invariant: string,
  expected: readonly string[],
): Promise<void> {
  for (const { id, division } of stage.members) {
    const { notes, values } = await stage.settle('diagnostics', division!.diagnostics());
    const named = Object.entries(notes).flatMap(([key, text]) =>
      key.startsWith('state.') ? `${key.slice(6)} ${text}` : [],
    );
    check(
      `${named}` === `${expected}`,
      invariant,
      () => `${id} names [${named}], not [${expected}]`,
    );
    check(
      values['comparedIndex']! > 0,
      'differences are named',
      () => `${id} has compared nothing`,
    );
  }
}

async function restartsWithoutAlarm(stage: Stage): Promise<void> {
  await stage.sleep(6000);
  for (let round = 0; round < 2; round++) {
    const member = stage.pick(stage.members);
    member.losePower();
    await stage.sleep(stage.pick([100, 5000]));
    member.start();
    await stage.sleep(9000);
    await expectNamed(stage, 'no false alarm', []);
  }
}

/** Exactly the members that differ are named while writes go on, and a resync loses no write. */
export async function digests(stage: Stage): Promise<void> {
  const fees: Record<string, number> = {};
  // The wrong members must begin at the same entry, or the first of them would be outvoted.
  let firstIndex = 0;
  const feeOf = (id: string, index: number) => (index < firstIndex ? 0 : (fees[id] ?? 0));
  const create = (id, context) => bankWith((index) => feeOf(id, index)).create(context);
  await stage.start(create, SHORT_LOG);
  const client = stage.client();
  let writes = 0;
  const write = () =>
    client
      .async()
      .send(bank.encode('add'))
      .then(() => writes++);
  const stop = stage.repeat(250, () => Promise.all([write(), write(), write()]));
  // A follower that learns of several commits at once must still stop at the round's entry.
  for (const member of stage.members) member.disk.slowUs.add({ us: stage.pick([0, 0, 20_000]) });
  await restartsWithoutAlarm(stage);
  const leader = await stage.whenLed();
  const wrong = stage.othersThan(leader).slice(stage.random.below(2));
  const link = stage.world.network.link(leader.host, wrong[0]!.host);
  firstIndex = leader.division!.commitIndex + 1;
  for (const [i, { id }] of wrong.entries()) fees[id] = 1 + 1000 * i;
  await stage.sleep(1500);
  for (const { id } of wrong) fees[id] = 0;
  await stage.sleep(12_000);
  const named =
    wrong.length === 1
      ? [`${wrong[0]!.id} outvoted`]
      : stage.members.map(({ id }) => `${id} disputed`);
  await expectNamed(stage, 'differences are named', named);
  if (stage.random.chance(50)) await stop();
  link.bytesPerSecond = 20_000;
  for (const member of wrong) {
    let applied = 0;
    stage.invariants.add(() => {
      check(
        member.division!.appliedIndex >= applied,
        'safe resync',
        () => `${member.id} goes back from ${applied}`,
      );
      applied = member.division!.appliedIndex;
    });
    await stage.settle('the resync', member.division!.replaceState(leader.id, 0), 10_000);
    check(
      filesOf(member, /before-resync/).length > 0,
      'safe resync',
      () => 'the old state is gone',
    );
  }
  await stop();
  await stage.sleep(8000);
  await expectNamed(stage, 'no false alarm', []);
  const cents = stage.members.map(({ division }) =>
    bank.decode(division!.stateMachine.query(bank.encode('cents')) as Uint8Array),
  );
  check(
    cents.every((one) => one === 10 * writes),
    'safe resync',
    () => `${writes} writes have left ${cents}`,
  );
}

/** The same for the key-value store, of which one member gets another value. */
export async function storeDigests(stage: Stage): Promise<void> {
  await stage.start((_id, { fileSystem }) => new StoreStateMachine({ fs: fileSystem }), SHORT_LOG);
  const store = new StoreClient(stage.client(), { runtime: stage.user });
  await stage.settle('a lock', store.lock('held', { ttlMs: 60_000 }));
  const stop = stage.repeat(300, () => store.put(`key ${stage.random.below(20)}`, 'value'));
  await restartsWithoutAlarm(stage);
  await stop();
  const wrong = stage.pick(stage.members);
  const machine = wrong.division!.stateMachine;
  const apply = machine.applyTransaction.bind(machine);
  machine.applyTransaction = (context) => {
    context.logData = Buffer.from(
      Buffer.from(context.logData).toString('latin1').replace('right', 'wrong'),
      'latin1',
    );
    return apply(context);
  };
  await stage.settle('a put', store.put('key', 'right'));
  await stage.sleep(10_000);
  await expectNamed(stage, 'differences are named', [`${wrong.id} outvoted`]);
}

/**
 * A member that needs a snapshot does not get it from a leader that is known to differ. Only a
 * state machine that reports no outcomes, as a raw one, keeps the leadership for so long.
 */
export async function outvotedLeader(stage: Stage): Promise<void> {
  let wrongId: string | undefined;
  const leader = await stage.start(
    (id, context) => withoutOutcomes(bankWith(() => Number(id === wrongId)).create(context)),
    SHORT_LOG,
  );
  wrongId = leader.id;
  const client = stage.client();
  stage.repeat(200, () => client.io().send(bank.encode('add')));
  await stage.sleep(10_000);
  const late = stage.pick(stage.othersThan(leader));
  late.kill();
  await stage.sleep(12_000);
  late.start();
  await stage.sleep(20_000);
  await expectNamed(stage, 'differences are named', [`${leader.id} outvoted`]);
  check(
    late.division!.appliedIndex > leader.division!.appliedIndex - 5,
    'catches up',
    () => `${late.id} is behind`,
  );
}

/** A leader whose code changes only its state keeps that state until it is restarted. */
export async function formerLeader(stage: Stage): Promise<void> {
  let wrongId: string | undefined;
  const create = (id, context) => bankWith(() => Number(id === wrongId)).create(context);
  const leader = await stage.start(create, SHORT_LOG);
  const isReplaced = (): boolean => filesOf(leader, /before-resync/).length > 0;
  wrongId = leader.id;
  const client = stage.client();
  stage.repeat(200, () => client.io().send(bank.encode('add')));
  await stage.sleep(40_000);
  check(!isReplaced(), 'safe replacement', () => `${leader.id} still has its wrong code`);
  await expectNamed(stage, 'differences are named', [`${leader.id} outvoted`]);
  wrongId = undefined;
  leader.losePower();
  await stage.sleep(100);
  leader.start();
  await stage.until('safe replacement', `${leader.id} has the others' state`, 30_000, isReplaced);
}
