import type { Fault, FaultContext } from './fault.js';

type Pair = readonly [from: string, to: string];

const CLIENT_HOSTS = ['c1', 'c2'];

async function cut({ run, durationMs }: FaultContext, pairs: readonly Pair[]): Promise<void> {
  const links = pairs.map(([from, to]) => run.world.network.link(from, to));
  for (const link of links) link.cut();
  await run.during(durationMs);
  for (const link of links) link.restore();
}

/** From the machine to the other nodes, and in half of the cases to the clients too. */
function outward({ run, random, machine }: FaultContext): Pair[] {
  const others = run.nodes.filter((other) => other !== machine).map(({ host }) => host);
  return [...others, ...(random.chance(50) ? CLIENT_HOSTS : [])].map((to) => [machine.host, to]);
}

const reversed = (pairs: readonly Pair[]): Pair[] => pairs.map(([from, to]) => [to, from]);

export const NETWORK_FAULTS: readonly Fault[] = [
  {
    name: 'partition',
    weight: 8,
    run(context) {
      const pairs = outward(context);
      context.tell(`${context.machine.host} is cut off from ${pairs.map(([, to]) => to)}`);
      return cut(context, [...pairs, ...reversed(pairs)]);
    },
  },
  {
    name: 'one-way partition',
    weight: 6,
    run(context) {
      const { random } = context;
      const all = random.chance(50) ? outward(context) : reversed(outward(context));
      const pairs = random.shuffle(all).slice(0, 1 + random.below(all.length));
      context.tell(`nothing gets from ${pairs.map((pair) => pair.join(' to ')).join(', ')}`);
      return cut(context, pairs);
    },
  },
  {
    name: 'slow network',
    weight: 3,
    async run(context) {
      const { run, random, machine, durationMs, tell } = context;
      const delay = { us: 20_000 + random.below(400_000) };
      const links = reversed(outward(context)).map((pair) => run.world.network.link(...pair));
      tell(`messages to ${machine.host} take ${Math.round(delay.us / 1000)} ms`);
      for (const link of links) link.slowUs.add(delay);
      await run.during(durationMs);
      for (const link of links) link.slowUs.delete(delay);
    },
  },
  {
    name: 'flipped bits in replies',
    weight: 3,
    async run({ run, machine, durationMs, tell }) {
      tell(`bits flip in the blocks that ${machine.host} sends to clients`);
      machine.corruptsReplies = true;
      await run.during(durationMs);
      machine.corruptsReplies = false;
    },
  },
  {
    name: 'connection reset',
    weight: 3,
    async run({ run, machine: { host }, tell }) {
      tell(`the connections of ${host} are reset`);
      run.world.network.reset(
        (client, server) => client.host === host || server.host === host,
        50_000,
      );
    },
  },
];
