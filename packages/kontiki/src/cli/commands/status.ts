import { type Command, Option } from 'commander';
import { splitFindings } from '../../inspect/splits.js';
import { statusOf, statusText } from '../../inspect/status.js';
import { isAccessDenied } from '../../inspect/survey.js';
import { CliError } from '../cli-error.js';
import type { ConsoleIo } from '../console-io.js';
import { openSurveyor } from '../inspect/open-surveyor.js';
import { addInspectOptions, type InspectOptions } from '../inspect/options.js';
import { refresh } from '../inspect/refresh.js';
import { integerFrom, secondsFrom } from '../options.js';

interface StatusOptions extends InspectOptions {
  readonly watch?: boolean;
  readonly interval: number;
  readonly rounds: number;
}

/** Options of commands that show something again and again. */
export function addRefreshOptions(command: Command): Command {
  return command
    .addOption(
      new Option('--interval <seconds>', 'time between two looks')
        .argParser(secondsFrom(1))
        .default(2),
    )
    .addOption(
      new Option('--rounds <number>', 'ends after so many looks')
        .argParser(integerFrom(1))
        .default(Number.POSITIVE_INFINITY, 'until Ctrl-C'),
    );
}

/** `kontiki status`: one line a member, whoever serves it. */
export function addStatusCommand(program: Command, io: ConsoleIo): void {
  const command = program.command('status').option('--watch', 'look again and again');
  addRefreshOptions(command);
  addInspectOptions(command).action((options: StatusOptions) => runStatus(options, io));
}

const NO_ADMINISTRATOR =
  "the servers do not take this certificate for an administrator's: give another one by " +
  '--tls-cert and --tls-key, or have kontiki.access.administrators name it';

const SPLIT = 'two histories share this group id; `kontiki doctor` says what to do';

async function runStatus(options: StatusOptions, io: ConsoleIo): Promise<void> {
  await using surveyor = await openSurveyor(options, io);
  if (options.watch === true) {
    const text = async () => {
      const status = statusOf(await surveyor.look());
      return options.json === true ? `${JSON.stringify(status)}\n` : statusText(status);
    };
    await refresh(io, { intervalMs: options.interval * 1000, rounds: options.rounds }, text);
    return;
  }
  const survey = await surveyor.look();
  const status = statusOf(survey);
  if (options.json === true) io.out.write(`${JSON.stringify(status, undefined, 2)}\n`);
  else io.out.write(statusText(status));
  if (splitFindings(survey).length > 0) throw new CliError(SPLIT);
  if (status.members.some(({ role }) => role !== null)) return;
  throw new CliError(isAccessDenied(survey) ? NO_ADMINISTRATOR : 'nobody answers');
}
