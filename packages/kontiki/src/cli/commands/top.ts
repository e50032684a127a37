import type { Command } from 'commander';
import { ratesBetween, ratesText } from '../../inspect/rates.js';
import type { ConsoleIo } from '../console-io.js';
import { openSurveyor } from '../inspect/open-surveyor.js';
import { addInspectOptions, type InspectOptions } from '../inspect/options.js';
import { refresh } from '../inspect/refresh.js';
import { addRefreshOptions } from './status.js';

interface TopOptions extends InspectOptions {
  readonly interval: number;
  readonly rounds: number;
}

/** `kontiki top`: live request rates of a group, and the latency of each write stage. */
export function addTopCommand(program: Command, io: ConsoleIo): void {
  const command = program.command('top');
  addRefreshOptions(command);
  addInspectOptions(command).action((options: TopOptions) => runTop(options, io));
}

async function runTop(options: TopOptions, io: ConsoleIo): Promise<void> {
  await using surveyor = await openSurveyor(options, io);
  let last = await surveyor.survey();
  const text = async () => {
    const now = await surveyor.survey();
    const rates = ratesBetween(last, now);
    last = now;
    return options.json === true ? `${JSON.stringify(rates)}\n` : ratesText(rates);
  };
  const { interval, rounds } = options;
  await refresh(io, { intervalMs: interval * 1000, rounds, beginsWithPause: true }, text);
}
