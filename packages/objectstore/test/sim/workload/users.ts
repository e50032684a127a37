import { mix, SeededRandom } from 'kontiki/internal/simulator';
import type { Run } from '../run.js';
import { pick, pickByWeight } from '../scenario.js';
import { type Client, connect } from './client.js';
import { S3Endpoint, storeEndpoint } from './endpoints.js';
import { OPERATIONS } from './operations.js';

const LONGEST_PAUSE_MS = 600;
const MAX_IN_FLIGHT = 3;
const CRASH_PERCENT = 2;

/**
 * Makes requests until the faults end, several at a time. Now and then its process dies in the
 * middle of one, and another takes over.
 */
export async function runUser(run: Run, number: number): Promise<void> {
  const random = new SeededRandom(mix(run.scenario.seed, number));
  const operations = OPERATIONS.filter(({ name }) => run.scenario.operations.includes(name));
  let client: Client | undefined;
  let inFlight = new Set<object>();
  while (!run.isHealing && operations.length > 0) {
    await run.sleep(random.chance(25) ? 1 : random.below(LONGEST_PAUSE_MS));
    if (client !== undefined && client.cluster.clusterId !== run.clusterId) {
      // The store was restored, and its applications are restarted.
      client.kill();
      [client, inFlight] = [undefined, new Set()];
    }
    client ??= await connect(run, `c${number}`);
    if (client === undefined || inFlight.size >= MAX_IN_FLIGHT || run.isHealing) continue;
    const operation = pickByWeight(random, operations);
    const gateway = new S3Endpoint(run, client, pick(random, run.nodes));
    const endpoint = random.chance(40) ? gateway : storeEndpoint(client);
    const own = inFlight;
    const done = operation.run({ run, random, client, gateway, endpoint });
    own.add(done);
    run.spawn(done.then(() => own.delete(done)));
    run.reach(`operation: ${operation.name}`);
    if (!random.chance(CRASH_PERCENT)) continue;
    await run.sleep(random.between(0, 10));
    client.kill();
    [client, inFlight] = [undefined, new Set()];
  }
  await run.until(() => inFlight.size === 0, 1000);
  client?.kill();
}
