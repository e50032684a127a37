/** Replays what Kubernetes does with the pods of the Helm chart. */
import { match } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { moveToNewAddress } from './faults.js';
import { type LoadResult, underLoad } from './load.js';
import { type BedNode, type BedStore, PROGRAM } from './store.js';

const TEMPLATE = '../../../../deploy/objectstore/chart/templates/stateful-set.yaml';
const LIVENESS = { periodSeconds: 10, failureThreshold: 6 };
const STOP_WAIT = '--wait=300';

function checkTemplate(): void {
  const template = readFileSync(new URL(TEMPLATE, import.meta.url), 'utf8');
  const { periodSeconds, failureThreshold } = LIVENESS;
  const liveness = `periodSeconds: ${periodSeconds}\\s+failureThreshold: ${failureThreshold}`;
  match(template, new RegExp(`/livez.*\\s+${liveness}`));
  match(template, new RegExp(`preStop:[^#]*safe-to-stop .* ${STOP_WAIT} `));
  match(template, /\/readyz.*\s+periodSeconds: 2\s+timeoutSeconds: 3/);
}

/** Rejects if Kubernetes would restart a pod before `work` ends. */
async function whileLive(nodes: readonly BedNode[], work: () => Promise<void>): Promise<void> {
  let hasEnded = false;
  const probe = async (node: BedNode): Promise<void> => {
    for (let failures = 0; !hasEnded; await sleep(LIVENESS.periodSeconds * 1000)) {
      const complaint = await node.complaintAt('/livez');
      failures = complaint === undefined ? 0 : failures + 1;
      if (failures >= LIVENESS.failureThreshold) throw new Error(`not live: ${complaint}`);
    }
  };
  await Promise.race([work(), ...nodes.map(probe)]).finally(() => {
    hasEnded = true;
  });
}

/** Replaces each pod by one of this release at a new address, while the others have clients. */
export async function rollingUpdate(store: BedStore): Promise<LoadResult> {
  checkTemplate();
  const { nodes, options } = store;
  let replaced: BedNode | undefined;
  const takesRequests = (node: BedNode): boolean => node !== replaced;
  const update = async (): Promise<void> => {
    for (const node of nodes.toReversed()) {
      options.onLog(`the pod of node ${node.host.n} is replaced`);
      replaced = node;
      await node.command('safe-to-stop', node.address, STOP_WAIT);
      await node.stop('SIGTERM');
      node.program = PROGRAM;
      await moveToNewAddress(store, node);
      await store.untilReady([node]);
    }
    replaced = undefined;
    await store.untilWell();
  };
  return await underLoad({ nodes, takesRequests, onLog: options.onLog }, () =>
    whileLive(nodes, update),
  );
}

/** All pods restart with each other's addresses, and the name server lags by 15 s. */
export async function exchangeAddresses(store: BedStore): Promise<LoadResult> {
  const { bed, nodes, options } = store;
  const addresses = nodes.map(({ host }) => host.ip);
  for (const node of nodes) await node.stop('SIGKILL');
  for (const { host } of nodes) await bed.unplug(host);
  for (const [n, node] of nodes.entries()) {
    await bed.plug(node.host, addresses.at(n - 1) ?? '');
    bed.names.publish(node.name, node.host.ip, 15_000);
    node.start();
  }
  await whileLive(nodes, () => store.untilWell());
  return await underLoad({ nodes, onLog: options.onLog }, () => sleep(3000));
}
