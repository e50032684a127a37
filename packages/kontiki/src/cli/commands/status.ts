import { type Command, Option } from 'commander';
import { splitFindings } from '../../inspect/splits.js';
import { hasStopped, statusOf, statusText } from '../../inspect/status.js';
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

/** Adds the options of commands that refresh their output. */
export function addRefreshOptions(command: Command): Command {
  return command
    .addOption(
      new Option('--interval <seconds>', 'time between refreshes')
        .argParser(secondsFrom(1))
        .default(2),
    )
    .addOption(
      new Option('--rounds <number>', 'exit after this many refreshes')
        .argParser(integerFrom(1))
        .default(Number.POSITIVE_INFINITY, 'until Ctrl-C'),
    );
}

/** `kontiki status`: one line per member, for Kontiki and Ratis servers. */
export function addStatusCommand(program: Command, io: ConsoleIo): void {
  const command = program.command('status').option('--watch', 'refresh continuously');
  addRefreshOptions(command);
  addInspectOptions(command).action((options: StatusOptions) => runStatus(options, io));
}

const NO_ADMINISTRATOR =
  "the servers do not accept this certificate as an administrator's: pass another with " +
  '--tls-cert and --tls-key, or add it to kontiki.access.administrators';

const SPLIT = 'two histories share this group id; `kontiki doctor` says what to do';

async function runStatus(options: StatusOptions, io: ConsoleIo): Promise<void> {
  await using surveyor = await openSurveyor(options, io);
  if (options.watch === true) {
    const text = async () => {
      const status = statusOf(await surveyor.survey());
      return options.json === true ? `${JSON.stringify(status)}\n` : statusText(status);
    };
    await refresh(io, { intervalMs: options.interval * 1000, rounds: options.rounds }, text);
    return;
  }
  const survey = await surveyor.survey();
  const status = statusOf(survey);
  if (options.json === true) io.out.write(`${JSON.stringify(status, undefined, 2)}\n`);
  else io.out.write(statusText(status));
  const stopped = status.members.filter(hasStopped).map(({ id }) => id);
  if (stopped.length > 0) {
    throw new CliError(`${stopped.join(', ')} stopped serving; \`kontiki doctor\` says what to do`);
  }
  if (splitFindings(survey).length > 0) throw new CliError(SPLIT);
  if (status.members.some(({ role }) => role !== null)) return;
  throw new CliError(isAccessDenied(survey) ? NO_ADMINISTRATOR : 'no member replies');
}
