/** A single server of the store with default settings. Each message asks for its usage. */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { createGroup, parsePeers, RaftGroupId, RaftServer } from 'kontiki';
import { StoreStateMachine } from 'kontiki/recipes';

/** What the server has used. The stall is the longest since the last report. */
export interface ServerUsage {
  readonly cpuMs: number;
  readonly rssBytes: number;
  readonly stallMs: number;
  readonly items: number;
}

const [address = '', directory = ''] = process.argv.slice(2);
const delays = monitorEventLoopDelay({ resolution: 20 });
const stateMachine = new StoreStateMachine();
const server = RaftServer.create({
  id: 'n0',
  group: createGroup(RaftGroupId.parse('recipes-bench-01'), parsePeers(`n0:${address}`)),
  stateMachine,
  options: { 'raft.server.storage.dir': [directory] },
});

function report(): void {
  const { user, system } = process.cpuUsage();
  const usage: ServerUsage = {
    cpuMs: (user + system) / 1_000,
    rssBytes: process.memoryUsage.rss(),
    stallMs: delays.max / 1e6,
    items: stateMachine.size,
  };
  delays.reset();
  process.send?.(usage);
}

process.on('message', report);
process.on('disconnect', () => process.exit(0));
delays.enable();
await server.start();
report();
