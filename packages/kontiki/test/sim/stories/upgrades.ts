import { defineStateMachine, StateMachineException } from '#src/index.js';
import { check } from '#src/testing/sim/invariants/violation.js';
import { SHORT_LOG, type Stage } from './stage.js';

const add = (state: { n: number }) => ++state.n;
const initial = () => ({ n: 0 });
const first = defineStateMachine({ initial, commands: { add } });
const wider = defineStateMachine({ initial, commands: { add, also: add } });
const second = defineStateMachine({
  version: 2,
  previous: wider,
  migrate: (state) => state,
  initial,
  commands: { add, also: add, last: add },
});

/** Each release can apply its own call, and those of the releases before it. */
const RELEASES = [first, wider, second];
const CALLS = [first.encode('add'), wider.encode('also'), second.encode('last')];

function requireAllRun(stage: Stage): void {
  stage.invariants.add(() => {
    for (const { id, endedBy } of stage.members)
      check(endedBy === undefined, 'runnable log', () => `${id}: ${endedBy}`);
  });
}

/**
 * Members are upgraded, rolled back and stopped in any order. A call succeeds exactly if the
 * release that each member last ran can apply it, and no member ever stops. A call that the first
 * release has always succeeds, also from the newest client.
 */
export async function upgrades(stage: Stage): Promise<void> {
  const runs: Record<string, number> = { n0: 0, n1: 0, n2: 0 };
  await stage.start((id, context) => RELEASES[runs[id]!]!.create(context), SHORT_LOG);
  requireAllRun(stage);
  const client = stage.client();
  let [used, count] = [0, 0];
  const call = async (release: number): Promise<void> => {
    const isNewest = release === 0 && count > 0 && stage.random.chance(50);
    const outcome = await stage.settle(
      'a call',
      client
        .io()
        .send(isNewest ? second.encode('add') : CALLS[release]!)
        .catch((error) => error),
    );
    const behind = Object.keys(runs).filter((id) => runs[id]! < release);
    const describe = () => `call ${release} with ${JSON.stringify(runs)}: ${outcome.message}`;
    if (outcome instanceof StateMachineException) {
      const named = outcome.causeMessage.match(/n\d/g) ?? [];
      const isOwn =
        outcome.causeClass === 'UnknownCommandError' && behind.includes(stage.leader!.id);
      check(
        behind.length > 0 && (isOwn || `${named}` === `${behind}`),
        'names who is behind',
        describe,
      );
      return;
    }
    check(
      behind.length === 0 && first.decode(outcome.message) === ++count,
      'runnable log',
      describe,
    );
    used = Math.max(used, isNewest && Object.values(runs).every((one) => one === 2) ? 2 : release);
  };
  await call(0);
  for (let step = 0; step < 8; step++) {
    const member = stage.pick(stage.members);
    member.losePower();
    runs[member.id] = Math.max(used, stage.pick([0, 1, 1, 2, 2, 2]));
    member.start();
    await stage.whenLed();
    await stage.sleep(8000);
    const down = stage.random.chance(50) ? stage.pick(stage.members) : undefined;
    down?.losePower();
    for (const other of stage.random.chance(50) ? stage.othersThan(down) : []) {
      other.losePower();
      other.start();
    }
    for (const release of stage.random.shuffle([0, 1, 2]).slice(1)) await call(release);
    down?.start();
  }
  await stage.rest();
}

/**
 * A migration that only some states allow meets the state of its trial, whatever is in flight.
 * While it keeps failing, the calls that the old version has succeed, after a few that report it.
 */
export async function migrationUnderLoad(stage: Stage): Promise<void> {
  let isBroken = stage.random.chance(50);
  const migrate = (state: { n: number }) => {
    if (state.n % 3 !== 0 || isBroken) throw new Error('not now');
    return state;
  };
  const choosy = defineStateMachine({
    version: 2,
    previous: first,
    migrate,
    initial,
    commands: { add, last: add },
  });
  await stage.start((_id, context) => choosy.create(context));
  requireAllRun(stage);
  const stops = [stage.client(), stage.client()].map((client) =>
    stage.repeat(1, async () => first.decode((await client.async().send(CALLS[0]!)).message)),
  );
  const client = stage.client();
  const call = async (name: 'add' | 'last') => {
    await stage.sleep(50 + stage.random.below(50));
    const sent = client.io().send(choosy.encode(name));
    return stage.settle(
      'a call',
      sent.catch((error) => error),
    );
  };
  for (let i = 0; isBroken && i < 30; i++) {
    const outcome = await call('add');
    check(i < 3 || !(outcome instanceof Error), 'runnable log', () => `call ${i}: ${outcome}`);
  }
  isBroken = false;
  for (let isMigrated = false; !isMigrated; ) {
    const outcome = await call('last');
    isMigrated = !(outcome instanceof Error);
    check(isMigrated || /not now/.test(outcome.message), 'runnable log', () => outcome.message);
  }
  for (const stop of stops) await stop();
  await stage.rest();
}
