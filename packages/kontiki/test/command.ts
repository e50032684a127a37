import { Command, InvalidArgumentError as InvalidOption, Option } from 'commander';
import { messageOf } from '#src/common/errors.js';

export const print = (text: string): void => void process.stdout.write(`${text}\n`);

/** A command of this folder; `--help` tells its options. */
export function testCommand(name: string, description: string): Command {
  return new Command(`npm run ${name} --`).description(description).allowExcessArguments(false);
}

/** A whole number of at least `min`. */
export function wholeNumber(
  flags: string,
  description: string,
  options: { readonly min?: number; readonly otherwise?: number } = {},
): Option {
  const { min = 0, otherwise } = options;
  const option = new Option(flags, description).argParser((text) => {
    const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
    if (Number.isSafeInteger(value) && value >= min) return value;
    throw new InvalidOption(`It must be a whole number of at least ${min}.`);
  });
  return otherwise === undefined ? option : option.default(otherwise);
}

/** How long a command goes on. */
export function minutes(otherwise: number): Option {
  return new Option('--minutes <number>', 'how long')
    .argParser((text) => {
      const value = text.trim() === '' ? Number.NaN : Number(text);
      if (value > 0 && Number.isFinite(value)) return value;
      throw new InvalidOption('It must be a positive number.');
    })
    .default(otherwise);
}

/** What chance is made from; another one each time when absent. */
export function seedOption(): Option {
  return wholeNumber('--seed <number>', 'what chance is made from; any when absent');
}

export function anySeed(): number {
  return Date.now() % 1_000_000;
}

/** Ends the process with what `run` says: 0 for true, 1 for false, 2 for an error. */
export function runCommand(name: string, run: () => Promise<boolean>): void {
  run().then(
    (isWell) => process.exit(isWell ? 0 : 1),
    (error: unknown) => {
      process.stderr.write(`${name}: ${messageOf(error)}\n`);
      process.exit(2);
    },
  );
}
