/** The state machine of chaos, in a server whose I/O threads start and end every few seconds. */
import { appendFileSync } from 'node:fs';
import { replaceSharedPool } from '#src/rpc/threads/elastic/elastic-pool.js';

export { default } from './key-value-machine.js';

const PHASE_MS = 4_000;
const isBusy = (): boolean => Math.floor(performance.now() / PHASE_MS) % 2 === 0;

replaceSharedPool({
  ...{ threadsMax: 2, checkMs: 15, spareCores: () => 8, processCores: () => 0 },
  mainBusy: () => Number(isBusy()),
  threadBusy: () => (isBusy() ? 0.5 : 0),
});

// The run counts these lines, since a count in memory would end with the next kill.
const log = process.env['KONTIKI_CHAOS_THREADS'] as string;
process.on('worker', (worker) => {
  appendFileSync(log, 'I/O thread started\n');
  worker.once('exit', () => appendFileSync(log, 'I/O thread ended\n'));
});
