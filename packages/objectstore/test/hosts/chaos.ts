/** One fault after another, while clients use every gateway. Their history must be linearizable. */
import { setTimeout as sleep } from 'node:timers/promises';
import { SeededRandom } from 'kontiki/testing';
import type { Endpoint } from '../chaos/endpoints.js';
import { History } from '../chaos/history.js';
import { SHARED_KEYS, Workload } from '../chaos/workload.js';
import { FAULTS, type Fault, type FaultName, recover } from './faults.js';
import type { BedNode, BedStore } from './store.js';

export interface BedChaosOptions {
  readonly seed: number;
  readonly durationMs: number;
  readonly faults: readonly FaultName[];
  onEvent(line: string): void;
}

/** Resolves to what went wrong. Only the gateway of a faulty node may fail a request. */
export async function chaos(store: BedStore, options: BedChaosOptions): Promise<string[]> {
  const { seed, onEvent } = options;
  const findings: string[] = [];
  const faultyUntilMs = new Map<Endpoint['node'], number>();
  const onFinding = (what: string): void => void findings.push(what);
  const excuses = ({ node }: Endpoint, sinceMs: number) => sinceMs < (faultyUntilMs.get(node) ?? 0);
  const history = new History({ excuses, onFinding, onSlow: store.options.onLog });
  const endpoints = (): Endpoint[] => store.nodes.map(({ gateway }) => gateway);
  // A client of a faulty gateway may wait until the fault ends, so other clients avoid that one.
  const sound = (): Endpoint[] => endpoints().filter((one) => !excuses(one, performance.now()));
  const workload = new Workload({ history, seed, isCoded: true, endpoints: sound, onFinding });
  const random = new SeededRandom(seed);
  const round: FaultName[] = [];
  workload.start();
  for (const endMs = performance.now() + options.durationMs; performance.now() < endMs; ) {
    if (round.length === 0) round.push(...random.shuffle(options.faults));
    const name = round.pop() as FaultName;
    const fault: Fault = FAULTS[name];
    const [victim, peer] = random.shuffle(store.nodes) as [BedNode, BedNode];
    onEvent(`${name}: node ${victim.host.n}`);
    if (!fault.isMild) faultyUntilMs.set(victim.gateway.node, Number.POSITIVE_INFINITY);
    await fault.inject({ store, victim, peer });
    const readsAtVictim = SHARED_KEYS.map(async (key, n) => {
      await sleep(2000 * n);
      await history.get(victim.gateway, key);
    });
    await sleep(random.between(8000, 16_000));
    await recover(store);
    await Promise.all(readsAtVictim);
    if (!fault.isMild) faultyUntilMs.set(victim.gateway.node, performance.now());
    if (findings.length > 0) break;
  }
  await workload.stop();
  for (const key of history.keys) await history.get(random.pick(endpoints()) as Endpoint, key);
  const verdict = history.check();
  const { answered, excused, slowestMs } = history.counts;
  onEvent(
    `${answered} requests answered, the slowest at a sound node in ${slowestMs} ms; ` +
      `${excused} failed as allowed; history: ${verdict}`,
  );
  return findings;
}
