/** A node fails in part: in some of its ports, directions, packets or connections. */
import type { SimWorld } from 'kontiki/internal/simulator';
import { checkService } from '../invariants/service.js';
import { readStatus } from '../operator.js';
import type { Machine } from '../world/machine.js';
import type { Fault, FaultContext } from './fault.js';

type Link = ReturnType<SimWorld['network']['link']>;
type Filter = Parameters<Link['filter']>[0];

interface Harm {
  /** The nodes whose gateways must keep serving. Default: all but the faulty one. */
  readonly sound?: readonly Machine[];
  end(): void;
}

const PORTS = [9854, 9855, 9856, 9857, 9858, 9859];
const MTU_BYTES = 1400;
/** A full block then takes longer than a request may. */
const SLOW_BYTES_PER_SECOND = 20_000;

/** The longest round trip that the manual supports. */
const MAX_ROUND_TRIP_MS = 200;
const LOSS_PERCENT = 5;
const RETRANSMISSION_MS = 400;

const othersOf = ({ run, machine }: FaultContext): Machine[] =>
  run.nodes.filter((one) => one !== machine);

function linksOf(context: FaultContext, others = othersOf(context)): Record<'in' | 'out', Link[]> {
  const { network } = context.run.world;
  const { host } = context.machine;
  return {
    in: others.map((other) => network.link(other.host, host)),
    out: others.map((other) => network.link(host, other.host)),
  };
}

function filter(links: readonly Link[], drops: Filter): () => void {
  const ends = links.map((link) => link.filter(drops));
  return () => {
    for (const end of ends) end();
  };
}

function firewall(context: FaultContext): Harm {
  const { random, machine, tell } = context;
  const ports = random.chance(50) ? PORTS : random.shuffle(PORTS).slice(random.between(1, 5));
  const direction = random.chance(70) ? 'in' : 'out';
  const where = direction === 'in' ? 'to' : 'from';
  tell(
    `a firewall drops the connections ${where} ${machine.host} for the ports ${ports.toSorted()}`,
  );
  const drops: Filter = ({ connection, isRequest }) => isRequest && ports.includes(connection.port);
  return { end: filter(linksOf(context)[direction], drops) };
}

function cutLink(context: FaultContext): Harm {
  const { run, random, machine, tell } = context;
  const others = random.shuffle(othersOf(context)).slice(0, 1);
  tell(`the link between ${machine.host} and ${others.map(({ host }) => host)} is cut`);
  const links = linksOf(context, others);
  return { sound: run.nodes, end: filter([...links.in, ...links.out], () => true) };
}

function smallMtu(context: FaultContext): Harm {
  const { random, machine, tell } = context;
  const links = linksOf(context);
  const directions = random.pick([['in'], ['out'], ['in', 'out']] as const) ?? [];
  tell(`large packets are lost at ${machine.host}, in the directions ${directions}`);
  const faulty = directions.flatMap((direction) => links[direction]);
  return { end: filter(faulty, ({ bytes }) => bytes > MTU_BYTES) };
}

function slowLinks(context: FaultContext): Harm {
  const links = Object.values(linksOf(context)).flat();
  const limit = (bytesPerSecond: number): void => {
    for (const link of links) link.bytesPerSecond = bytesPerSecond;
  };
  context.tell(
    `the links of ${context.machine.host} carry ${SLOW_BYTES_PER_SECOND} bytes a second`,
  );
  limit(SLOW_BYTES_PER_SECOND);
  return { end: () => limit(Number.POSITIVE_INFINITY) };
}

function forgottenConnections(context: FaultContext): Harm {
  const { run, machine, tell } = context;
  const { nowUs } = run.world.loop;
  tell(`a firewall forgets the connections of ${machine.host}`);
  const links = Object.values(linksOf(context)).flat();
  return { sound: run.nodes, end: filter(links, ({ connection }) => connection.openedUs <= nowUs) };
}

/** The connections that are made meanwhile outlast the wrong names. */
function exchangedNames({ run, tell }: FaultContext): Harm {
  const { network } = run.world;
  const hosts = run.nodes.map(({ host }) => host);
  const isNode = (host: string): boolean => hosts.includes(host);
  tell('for a second, the name of each node leads to another');
  const end = network.route((from, name) =>
    isNode(from) && isNode(name) ? hosts.at(hosts.indexOf(name) - 1) : undefined,
  );
  network.reset((client, server) => isNode(client.host) && isNode(server.host), 1000);
  run.spawn(run.sleep(1000).then(end));
  return { sound: run.nodes, end };
}

function farNode(context: FaultContext): Harm {
  const { run, random, machine, tell } = context;
  const roundTripMs = random.chance(50) ? MAX_ROUND_TRIP_MS : MAX_ROUND_TRIP_MS / 2;
  tell(`a round trip to ${machine.host} takes ${roundTripMs} ms`);
  const links = Object.values(linksOf(context)).flat();
  const delay = { us: (1000 * roundTripMs) / 2 };
  for (const link of links) link.slowUs.add(delay);
  const end = (): void => {
    for (const link of links) link.slowUs.delete(delay);
  };
  return { sound: run.nodes, end };
}

/**
 * A lost message stalls its connection until the next retransmission, which may be lost too. Each
 * retransmission replaces the filter, so a stall lasts 200 ms on average, as TCP's least timeout.
 */
function lossyLinks(context: FaultContext): Harm {
  const { run, random, machine, tell } = context;
  tell(`the links of ${machine.host} lose ${LOSS_PERCENT} % of their packets`);
  const links = Object.values(linksOf(context)).flat();
  const lose = () => filter(links, () => random.chance(LOSS_PERCENT));
  let endFilter = lose();
  let hasEnded = false;
  const retransmit = async (): Promise<void> => {
    for (await run.sleep(RETRANSMISSION_MS); !hasEnded; await run.sleep(RETRANSMISSION_MS)) {
      const endPrevious = endFilter;
      endFilter = lose();
      endPrevious();
    }
  };
  run.spawn(retransmit());
  const end = (): void => {
    hasEnded = true;
    endFilter();
  };
  return { end };
}

type Begin = (context: FaultContext) => Harm;

const HARMS: Readonly<Record<string, Begin>> = {
  firewall,
  'cut link': cutLink,
  'small MTU': smallMtu,
  'slow links': slowLinks,
  'forgotten connections': forgottenConnections,
  'exchanged names': exchangedNames,
};

export const LINK_FAULTS: readonly Fault[] = Object.entries(HARMS).map(([name, begin]) => ({
  name,
  weight: 1,
  async run(context) {
    const { end } = begin(context);
    await context.run.during(context.durationMs);
    end();
  },
}));

const checked = (name: string, weight: number, begin: Begin): Fault => ({
  name: `${name} alone`,
  weight,
  async run(given) {
    const { run, random } = given;
    if (run.scenario.founders < 3 || !(await given.alone())) return;
    const leaderId = (await readStatus(run))?.om?.leaderId;
    const leader = run.nodes.find(({ node }) => node?.id === leaderId);
    const context = { ...given, machine: (random.chance(70) && leader) || given.machine };
    const { sound = othersOf(context), end } = begin(context);
    await checkService(run, sound);
    end();
  },
});

/**
 * These mostly hit the OM's leader, and the other nodes must serve. No seed draws a fault of
 * weight 0, so `link-faults.slow.test.ts` runs those.
 */
export const CHECKED_LINK_FAULTS: readonly Fault[] = [
  ...Object.entries(HARMS).map(([name, begin]) => checked(name, 1, begin)),
  checked('far node', 0, farNode),
  checked('lossy links', 0, lossyLinks),
];
