/** An operator adds and removes nodes, and changes the replica count. */
import { PORT_OFFSETS } from '#src/model/address.js';
import { CONTROL_LIMITS } from '#src/rpc/transport.js';
import { prepareJoiner, readStatus, removeNode, retire, setReplicas } from '../operator.js';
import type { Run } from '../run.js';
import { pick } from '../scenario.js';
import { command } from '../workload/client.js';
import { type Machine, PORT } from '../world/machine.js';
import { anyEnd, type Fault, type FaultContext, mishandling, whileDown } from './fault.js';

const MAX_NODES = 5;

async function join({ run, random, tell }: FaultContext): Promise<void> {
  const count = Math.min(MAX_NODES - run.nodes.length, random.chance(50) ? 1 : 2);
  const isDatanode = random.chance(30);
  for (let n = 0; n < count; n++) {
    const machine = prepareJoiner(run);
    if (isDatanode) machine.flags = { ...machine.flags, roles: ['datanode', 's3'] };
    tell(`${machine.host} joins${isDatanode ? ' as a datanode' : ''}`);
    machine.release();
  }
}

/** A port of the new node is taken, or it dies while it joins. The operator then discards it. */
async function failToJoin({ run, random, tell }: FaultContext): Promise<void> {
  if (run.nodes.length >= MAX_NODES) return;
  const machine = prepareJoiner(run);
  const name = random.pick([
    'omRaft',
    'scmRaft',
    'datanodeRaft',
    'datanodeRead',
    undefined,
  ] as const);
  await mishandling([machine], async () => {
    const squatter = run.world.startProcess(machine.host);
    tell(`${machine.host} joins, and ${name ? `its port ${name} is taken` : 'dies meanwhile'}`);
    if (name !== undefined) {
      const where = {
        host: machine.host,
        port: PORT + PORT_OFFSETS[name],
        limits: CONTROL_LIMITS,
        tls: undefined,
      };
      await run.world.network.transport(squatter).createServer(where).listen();
    }
    machine.release();
    await run.until(() => machine.failures > 0, name ? 3000 : random.below(300));
    await whileDown(
      [machine],
      (one) => one.kill(),
      () => {
        run.world.network.processEnded(squatter, 1);
        if (!machine.isJoining || !run.tolerance.canSpare(machine)) return;
        run.tolerance.damage(machine);
        retire(run, machine);
      },
    );
  });
}

/** After a refusal the node stays, and is restarted, since the SCM may have forgotten it. */
async function remove({ run, random, tell }: FaultContext, machine: Machine, id: string) {
  tell(`${machine.host} is removed`);
  if ((await removeNode(run, id)) === 'removed') retire(run, machine);
  else await whileDown([machine], anyEnd(random), () => undefined);
}

async function isDecommissioned(run: Run, id: string): Promise<boolean> {
  const nodes = (await readStatus(run))?.storage?.nodes;
  return nodes?.find((node) => node.id === id)?.service === 'decommissioned';
}

function decommission(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  const id = machine.node?.id;
  if (id === undefined) return Promise.resolve();
  return mishandling([machine], async () => {
    const { error } = await command(run, ({ store }) => store.admin.decommissionNode(id));
    if (error !== undefined) return;
    tell(`${machine.host} is decommissioned`);
    while (!(await isDecommissioned(run, id))) {
      if (run.isHealing) return;
      await run.sleep(1000);
    }
    const other = pick(random, run.nodes);
    if (other !== machine && random.chance(40)) await lose({ ...context, machine: other });
    if (random.chance(80)) await remove(context, machine, id);
  });
}

/** A machine dies permanently. The operator may remove it at once, or only much later. */
function lose({ run, machine, tell }: FaultContext): Promise<void> {
  return mishandling([machine], async () => {
    if (!run.tolerance.permits(machine)) return;
    tell(`${machine.host} is lost`);
    run.tolerance.damage(machine);
    retire(run, machine);
  });
}

/** A node that is only down is taken for lost, and removed. Later it starts again. */
function removeByMistake(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  const id = machine.node?.id;
  if (id === undefined) return Promise.resolve();
  return mishandling([machine], () =>
    whileDown([machine], anyEnd(random), async () => {
      await run.during(2000);
      if (!run.tolerance.permits(machine)) return;
      tell(`${machine.host} is removed while it is down, and will return`);
      run.tolerance.damage(machine);
      machine.mayBeForgotten = true;
      machine.wasRemoved = (await removeNode(run, id)) === 'removed' && run.nodes.length === 3;
      await run.during(random.below(3000));
    }),
  );
}

function changeReplicas({ run, random, tell }: FaultContext): Promise<void> {
  tell('the replica count changes');
  return setReplicas(run, pick(random, [1, 1, 2, 3]));
}

export const CLUSTER_CHANGES: readonly Fault[] = [
  { name: 'join', weight: 6, run: join },
  { name: 'failed join', weight: 5, run: failToJoin },
  { name: 'decommission', weight: 10, run: decommission },
  { name: 'lost machine', weight: 5, run: lose },
  { name: 'removal of a node that returns', weight: 6, run: removeByMistake },
  { name: 'replica count', weight: 8, run: changeReplicas },
];
