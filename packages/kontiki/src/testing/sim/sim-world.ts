import { mix, SeededRandom } from '../../common/seeded-random.js';
import { SimNetwork } from './network/sim-network.js';
import { EventLoop } from './time/event-loop.js';
import { type ClockFault, SimProcess } from './time/sim-process.js';

/** The time, network and processes of one simulation, all derived from one seed. */
export class SimWorld {
  readonly loop = new EventLoop();
  readonly network: SimNetwork;
  /** The clock errors of machines. Clocks are accurate unless set here. */
  readonly clocks = new Map<string, ClockFault>();
  readonly #seed: number;
  #processes = 0;
  #randoms = 0;

  constructor(seed: number, usualUs: readonly [number, number], lostPerMille = 0) {
    this.#seed = seed;
    const delays = { usualUs, lostPerMille };
    this.network = new SimNetwork(this.loop, this.random('network'), delays);
  }

  /** A separate random generator for each purpose, so that their draws are independent. */
  random(purpose: string): SeededRandom {
    let hash = mix(this.#seed, this.#randoms++);
    for (let i = 0; i < purpose.length; i++) hash = mix(hash, purpose.charCodeAt(i));
    return new SeededRandom(hash);
  }

  startProcess(host: string): SimProcess {
    const number = ++this.#processes;
    const clock = this.clocks.get(host);
    const random = this.random(host);
    return new SimProcess(this.loop, { host, number, random, ...(clock && { clock }) });
  }
}
