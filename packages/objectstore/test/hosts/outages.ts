/** What the clients of the sound nodes see while the OM's leader has a fault. */
import { setTimeout as sleep } from 'node:timers/promises';
import { FAULTS, type Fault, type FaultName, recover } from './faults.js';
import { type LoadResult, underLoad } from './load.js';
import { type BedNode, type BedStore, until } from './store.js';

export async function outage(
  store: BedStore,
  name: FaultName,
  lastsMs: number,
): Promise<LoadResult> {
  const { onLog } = store.options;
  const fault: Fault = FAULTS[name];
  const [victim, ...others] = await store.leaderFirst();
  // In a cluster of more than three, the last node has no member of the OM or the SCM.
  const peer = others.at(-1) as BedNode;
  const nodes = [...(fault.isMild ? [victim] : []), ...others];
  const result = await underLoad({ nodes, onLog }, async () => {
    await sleep(2000);
    onLog(`${name}: node ${victim.host.n}`);
    await fault.inject({ store, victim, peer });
    await sleep(lastsMs);
    await until(`the signs of ${name}`, () => missingSign(store, fault, victim));
    await store.untilReady(nodes);
  });
  onLog(`${name} ends`);
  await recover(store);
  return result;
}

async function missingSign(
  store: BedStore,
  fault: Fault,
  victim: BedNode,
): Promise<string | false> {
  if (fault.isCutOff) {
    const readiness = (await victim.complaintAt('/readyz')) ?? 'the node is ready';
    if (!readiness.includes('cut off')) return readiness;
    const isCounted = /^objectstore_network_cut_off\{.*\} 1$/m.test(await victim.metrics());
    if (!isCounted) return 'its metrics do not say that the node is cut off';
  }
  if (fault.metric !== undefined) {
    const scrapes = await Promise.all(store.nodes.map((node) => node.metrics()));
    const faulty = scrapes.join('').match(/^objectstore_network_faulty_link\{.*\} 1$/gm) ?? [];
    const labels = [`peer="${victim.address}"`, `fault="${fault.metric}"`];
    const isReported = faulty.some((line) => labels.every((label) => line.includes(label)));
    if (!isReported) return `the metrics report these faulty links: ${faulty.join('; ')}`;
  }
  if (fault.finding === undefined) return false;
  const { findings } = await store.status();
  const isNamed = findings.some(
    ({ code, fields }) =>
      [fields?.node, fields?.peer].includes(victim.address) &&
      [code, fields?.fault].some((word) => word === fault.finding),
  );
  return !isNamed && `status says: ${findings.map(({ what }) => what).join('; ')}`;
}
