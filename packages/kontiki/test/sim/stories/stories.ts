/**
 * Stories of a group in production. They last minutes of virtual time, which the general scenarios
 * do not, and each judges by what it has done itself. The seed chooses the story and its details.
 */
import { toError } from '#src/common/errors.js';
import type { Logger } from '#src/common/logger.js';
import { REAL_WORLD } from '#src/testing/sim/real-world.js';
import { boundedLog, catchUp, shortAbsence, slowNewcomer } from './catch-up.js';
import { crashes, flippedBit, foreignDatabase } from './crashes.js';
import { digests, formerLeader, outvotedLeader, storeDigests } from './digests.js';
import { movingGroups } from './moving-groups.js';
import { differingOutcomes, ignoredOutcomes, newerMajority } from './outcomes.js';
import { slowCalls } from './slow-calls.js';
import { Stage } from './stage.js';
import { hungLeader, idleFollowers, slowEverywhere } from './stalls.js';
import { migrationUnderLoad, upgrades } from './upgrades.js';

const STORIES = {
  catchUp,
  boundedLog,
  crashes,
  flippedBit,
  upgrades,
  digests,
  storeDigests,
  hungLeader,
  idleFollowers,
  slowEverywhere,
  shortAbsence,
  migrationUnderLoad,
  outvotedLeader,
  slowNewcomer,
  foreignDatabase,
  differingOutcomes,
  ignoredOutcomes,
  newerMajority,
  slowCalls,
  movingGroups,
  formerLeader,
};

export type StoryName = keyof typeof STORIES;
export const STORY_NAMES = Object.keys(STORIES) as StoryName[];
export const storyOf = (seed: number): StoryName => STORY_NAMES[seed % STORY_NAMES.length]!;

/** Resolves to the failure, if any. */
export async function simulateStory(
  seed: number,
  logger?: (nowMs: () => number) => Logger,
  name = storyOf(seed),
): Promise<Error | undefined> {
  REAL_WORLD.enter();
  try {
    await STORIES[name](new Stage(seed, logger));
    return undefined;
  } catch (error) {
    return toError(error);
  } finally {
    REAL_WORLD.leave();
  }
}

/** A single seed also prints the log lines of its servers. */
export async function runStories(
  given: Iterable<number>,
  print: (text: string) => void,
): Promise<boolean> {
  const seeds = [...given];
  const isEnabled = (level: string) => seeds.length === 1 && !/debug|trace/.test(level);
  const logger = (nowMs: () => number): Logger => ({
    isEnabled,
    log: (_level, text) => print(`${nowMs()} ${text}`),
  });
  let failed = 0;
  for (const seed of seeds) {
    const failure = await simulateStory(seed, logger);
    if (failure === undefined) continue;
    failed++;
    print(`seed ${seed} (${storyOf(seed)}) failed: ${failure.message}`);
  }
  print(`${seeds.length} stories, ${failed} failed`);
  return failed === 0;
}
