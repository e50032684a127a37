import { checkState, follow } from './agreement.js';
import type { Run } from './entries.js';
import type { Environment } from './environment.js';
import { Leading } from './lead.js';
import type { MachineHost } from './machine-host.js';
import { isRefusal, serverFaultText } from './outcome.js';

const RANDOM_BYTES = 64;
const LARGE_BYTES = 10_000;

/** Messages that are invalid for most state machines. */
function unknownMessages(environment: Environment): Uint8Array[] {
  const bytes = (count: number): Uint8Array =>
    Uint8Array.from({ length: count }, () => environment.below(256));
  return [
    ...(environment.subject.unknown ?? []),
    new Uint8Array(0),
    Uint8Array.of(0xff),
    new TextEncoder().encode('no such command'),
    bytes(RANDOM_BYTES),
    bytes(LARGE_BYTES),
  ];
}

/** Sends invalid messages to a machine, which must reject them and keep its state. */
export async function checkUnknown(environment: Environment, run: Run): Promise<void> {
  const count = environment.below(run.entries.length + 1);
  const [leader, follower] = [await environment.newHost(), await environment.newHost()];
  for (const host of [leader, follower]) {
    await follow(environment, host, run, 0, count, 'deterministic');
  }
  const leading = new Leading(environment, leader, { promise: 'unknown-input' });
  leading.continueAfter(run.entries[count - 1]?.position ?? { term: 1, index: -1 });
  let accepted: Run = { entries: [], outcomes: [], answers: [], refused: 0 };
  for (const message of unknownMessages(environment)) {
    await checkQuery(environment, leader, message);
    const before = await leader.ask();
    const started = await leading.start(message);
    if (started === undefined) {
      const after = await leader.ask();
      const i = before.findIndex((answer, at) => answer !== after[at]);
      if (i < 0) continue;
      const text = `a rejected request changed the reply to query ${i}`;
      environment.broken('unknown-input', leader.index, text);
    }
    // This machine accepts the message, so all replicas must treat it the same way.
    const { entry, transaction } = started;
    await leader.flush(entry.position.index);
    const outcomes = await leader.apply([entry], () => transaction);
    accepted = {
      entries: [entry],
      outcomes,
      answers: [accepted.answers[1] ?? before, await leader.ask()],
      refused: 0,
    };
    await follow(environment, follower, accepted, 0, 1, 'unknown-input');
    await checkState(environment, follower, accepted, 1, 'unknown-input');
  }
  await checkContinues(environment, leader, follower, run, count, accepted);
  await environment.discard(leader);
  await environment.discard(follower);
}

/** After rejected messages, the run must continue as if they had never been sent. */
async function checkContinues(
  environment: Environment,
  leader: MachineHost,
  follower: MachineHost,
  run: Run,
  count: number,
  accepted: Run,
): Promise<void> {
  if (accepted.entries.length > 0) return;
  for (const host of [leader, follower]) {
    await follow(environment, host, run, count, run.entries.length, 'unknown-input');
    await checkState(environment, host, run, run.entries.length, 'unknown-input');
  }
}

async function checkQuery(
  environment: Environment,
  host: MachineHost,
  message: Uint8Array,
): Promise<void> {
  const { error } = await host.query(message);
  if (error === undefined || isRefusal(error)) return;
  environment.broken('unknown-input', host.index, serverFaultText('query', error), error);
}
