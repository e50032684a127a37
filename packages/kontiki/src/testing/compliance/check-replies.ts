import { checkState, follow } from './agreement.js';
import type { Run } from './entries.js';
import type { Environment } from './environment.js';
import { Leading } from './lead.js';

/** A delay long enough to expose a machine that reads the clock. */
const MOMENT_MS = 3;

/** The first `count` messages that the subject generates. */
export function messagesOf(environment: Environment, count: number): Uint8Array[] {
  const messages: Uint8Array[] = [];
  for (const message of environment.subject.transactions(environment.random)) {
    if (messages.length === count) break;
    messages.push(message);
  }
  return messages;
}

/**
 * Produces the run: one machine leads, and others must reach the same replies and states from its
 * log.
 */
export async function checkReplies(environment: Environment, count: number): Promise<Run> {
  const messages = messagesOf(environment, count);
  const leader = await environment.newHost();
  const run = await new Leading(environment, leader).run(messages);
  await new Promise((resolve) => setTimeout(resolve, MOMENT_MS));

  // Compare after each entry, to find the first difference.
  const follower = await environment.newHost();
  await checkState(environment, follower, run, 0, 'deterministic');
  for (let place = 0; place < run.entries.length; place++) {
    await follow(environment, follower, run, place, place + 1, 'deterministic');
    await checkState(environment, follower, run, place + 1, 'deterministic');
  }
  await environment.discard(follower);

  // This machine gets entries in bursts and is queried only at the end.
  const silent = await environment.newHost();
  await follow(environment, silent, run, 0, run.entries.length, 'deterministic');
  await checkState(environment, silent, run, run.entries.length, 'query-changes-nothing');
  await environment.discard(silent);
  await environment.discard(leader);
  await checkCancels(environment, messages);
  return run;
}

/** A transaction that is started and then cancelled must have no effect. */
async function checkCancels(
  environment: Environment,
  messages: readonly Uint8Array[],
): Promise<void> {
  const leader = await environment.newHost();
  const run = await new Leading(environment, leader, { cancels: true }).run(messages);
  const follower = await environment.newHost();
  for (let place = 0; place < run.entries.length; place++) {
    await follow(environment, follower, run, place, place + 1, 'cancel-changes-nothing');
    await checkState(environment, follower, run, place + 1, 'cancel-changes-nothing');
  }
  await environment.discard(follower);
  await environment.discard(leader);
}
