/**
 * Runs the visitors. They work in waves: all begin at once, with one bucket and one key that they
 * prefer, and make their requests without a pause. So requests overlap and contend, and between
 * two waves the store has time for its own work.
 */
import { mix, SeededRandom } from 'kontiki/internal/simulator';
import type { Principal } from '../../model/calls.js';
import { WEBHOOK } from '../../model/events.js';
import type { Run } from '../../run.js';
import { pick, pickByWeight, type Visitors } from '../../scenario.js';
import { isCrowded } from '../../settings.js';
import { command } from '../client.js';
import { BUCKET_ERRANDS, changeSetting, createBucket } from './buckets.js';
import { CLIENT_ERRANDS, createTree } from './client-calls.js';
import {
  ALL_BUCKETS,
  Draws,
  type Errand,
  keysOf,
  LOCKED,
  PLAIN,
  type Place,
  TREE,
  VERSIONS,
} from './draws.js';
import { listenTo } from './events.js';
import { LISTING_ERRANDS } from './listings.js';
import { OBJECT_ERRANDS } from './objects.js';
import { UPLOAD_ERRANDS } from './uploads.js';
import { Visitor } from './visitor.js';

const WAVE_MS = 400;
const FIRST_SETTINGS = ['lifecycle', 'notifications', 'policy', 'lock'] as const;
const S3_ERRANDS = [...OBJECT_ERRANDS, ...UPLOAD_ERRANDS, ...LISTING_ERRANDS, ...BUCKET_ERRANDS];
export const ERRANDS: readonly Errand[] = [...S3_ERRANDS, ...CLIENT_ERRANDS];

export const ADMINISTRATOR: Principal = { user: 'admin', isAdmin: true };
/** She owns the flat buckets that last. */
const ANN: Principal = { user: 'ann' };
const BOB: Principal = { user: 'bob' };
const LIMITED: readonly Principal[] = [
  { ...ANN, isReadOnly: true },
  { ...ADMINISTRATOR, buckets: [PLAIN, VERSIONS] },
  {
    user: 'eve',
    policy: [
      {
        effect: 'Allow',
        user: '*',
        actions: ['List*', 'Get*', 'Put*', 'DeleteObject'],
        prefix: '',
      },
      { effect: 'Deny', user: '*', actions: ['GetObject', 'PutObject'], prefix: 'c ' },
    ],
  },
];

/**
 * By the number of a visitor. One without a principal uses the store's own client. Most may do
 * everything, since a request that is denied shows nothing else.
 */
function principalOf(number: number, random: SeededRandom): Principal | undefined {
  if (number % 5 === 0) return undefined;
  if (number % 10 === 1) return ANN;
  if (number % 10 === 3) return BOB;
  return number === 7 ? pick(random, LIMITED) : ADMINISTRATOR;
}

function focusOf(run: Run): Place {
  const random = new SeededRandom(mix(run.scenario.seed, Math.floor(run.nowMs / WAVE_MS)));
  const bucket = pick(random, ALL_BUCKETS);
  return { bucket, key: pick(random, keysOf(bucket)) };
}

const goesOn = ({ isHealing, replies }: Run): boolean => !isHealing && replies.isActive;

/** The tree must be made by the store's own client, and the rules of events need the webhook. */
async function prepare(run: Run, visitors: readonly Visitor[]): Promise<void> {
  const [client, ann, administrator = ann] = visitors;
  const repeat = async (isDone: () => boolean, step: () => Promise<unknown>): Promise<void> => {
    while (goesOn(run) && !isDone()) await Promise.all([step(), run.sleep(10)]);
  };
  const exists = (bucket: string) => (): boolean => run.replies.state.has(bucket);
  let hasWebhook = false;
  await repeat(
    () => hasWebhook,
    async () => {
      const declare = await command(run, ({ store }) =>
        store.admin.declare({ webhooks: [WEBHOOK] }),
      );
      hasWebhook = declare.error === undefined;
    },
  );
  // A policy is refused unless the users whom it names have access keys.
  for (const { user } of [ANN, BOB]) {
    let isKnown = false;
    const keys = [{ id: user, secret: 'of-a-user' }];
    await repeat(
      () => isKnown,
      async () => {
        const declare = await command(run, ({ store }) => store.admin.declare({ keys }));
        isKnown = declare.error === undefined;
      },
    );
  }
  await repeat(exists(TREE), () => createTree(client!));
  for (const bucket of [PLAIN, VERSIONS, LOCKED]) {
    await repeat(exists(bucket), () => createBucket(ann!, bucket, bucket === LOCKED));
  }
  // Rules that count in days need all of the run to become due, and the others change few replies
  // unless they are there most of the time.
  const names = isCrowded(run.scenario) ? FIRST_SETTINGS : FIRST_SETTINGS.slice(0, 1);
  const draw = new Draws(administrator!, focusOf(run));
  for (const bucket of [PLAIN, TREE, VERSIONS, LOCKED]) {
    for (const name of names.filter((one) => one !== 'lock' || bucket === LOCKED))
      if (goesOn(run)) await changeSetting(administrator!, draw, name, bucket);
  }
}

async function visit(visitor: Visitor, errands: readonly Errand[], perWave: number): Promise<void> {
  const { run, random } = visitor;
  while (goesOn(run) && errands.length > 0) {
    const draw = new Draws(visitor, focusOf(run));
    for (let count = 0; count < perWave && goesOn(run); count++) {
      await pickByWeight(random, errands).run(visitor, draw);
    }
    await run.sleep(WAVE_MS - (run.nowMs % WAVE_MS) + random.between(0.01, 3));
  }
}

/** Resolves when the faults have ended, and every visitor has had its last reply or given up. */
export async function runVisitors(run: Run, { count, perWave, errands }: Visitors): Promise<void> {
  const random = new SeededRandom(mix(run.scenario.seed, 0x7151));
  // Each run stresses other errands.
  const weighted = (all: readonly Errand[]): Errand[] =>
    all
      .map((errand) => ({ ...errand, weight: errand.weight * pick(random, [2, 2, 3, 4]) }))
      .filter(({ name }) => errands?.includes(name) ?? true);
  const ofS3 = weighted(S3_ERRANDS);
  const ofClient = weighted(CLIENT_ERRANDS);
  const visitors = Array.from({ length: count }, (_, number) => {
    const own = new SeededRandom(random.nextUint32());
    return new Visitor(run, `v${number + 1}`, own, principalOf(number, own));
  });
  run.replies.start();
  await prepare(run, visitors);
  if (isCrowded(run.scenario) && run.isCalm) {
    await listenTo(run, pick(random, [PLAIN, TREE, VERSIONS]), pick(random, ['', 'a']));
  }
  await Promise.all(visitors.map((one) => visit(one, one.principal ? ofS3 : ofClient, perWave)));
  for (const visitor of visitors) visitor.leave();
}
