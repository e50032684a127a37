import { checkState, follow } from './agreement.js';
import type { Run } from './entries.js';
import type { Environment } from './environment.js';
import { Leading } from './lead.js';

/** Time that a machine could read off a clock. */
const MOMENT_MS = 3;

/** The first messages that a subject gives. */
export function messagesOf(environment: Environment, count: number): Uint8Array[] {
  const messages: Uint8Array[] = [];
  for (const message of environment.subject.transactions(environment.random)) {
    if (messages.length === count) break;
    messages.push(message);
  }
  return messages;
}

/**
 * Makes the run: one machine leads, and others have to come to the same answers and states by its
 * log.
 */
export async function checkAnswers(environment: Environment, count: number): Promise<Run> {
  const messages = messagesOf(environment, count);
  const leader = await environment.newHost();
  const run = await new Leading(environment, leader).run(messages);
  await new Promise((resolve) => setTimeout(resolve, MOMENT_MS));

  // Entry by entry, so that the first difference is found.
  const follower = await environment.newHost();
  await checkState(environment, follower, run, 0, 'deterministic');
  for (let place = 0; place < run.entries.length; place++) {
    await follow(environment, follower, run, place, place + 1, 'deterministic');
    await checkState(environment, follower, run, place + 1, 'deterministic');
  }
  await environment.discard(follower);

  // Asked at the end only; this one sees bursts.
  const silent = await environment.newHost();
  await follow(environment, silent, run, 0, run.entries.length, 'deterministic');
  await checkState(environment, silent, run, run.entries.length, 'query-changes-nothing');
  await environment.discard(silent);
  await environment.discard(leader);
  await checkCancels(environment, messages);
  return run;
}

/** What is started and cancelled leaves nothing behind. */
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
