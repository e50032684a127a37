import { Command, InvalidArgumentError as InvalidOption, Option } from 'commander';
import { messageOf } from '#src/common/errors.js';

export const print = (text: string): void => void process.stdout.write(`${text}\n`);

/** Creates a test command; `--help` lists its options. */
export function testCommand(name: string, description: string): Command {
  return new Command(`npm run ${name} --`).description(description).allowExcessArguments(false);
}

/** An integer option of at least `min`. */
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

/** The option for a command's duration. */
export function minutes(otherwise: number): Option {
  return new Option('--minutes <number>', 'how long')
    .argParser((text) => {
      const value = text.trim() === '' ? Number.NaN : Number(text);
      if (value > 0 && Number.isFinite(value)) return value;
      throw new InvalidOption('It must be a positive number.');
    })
    .default(otherwise);
}

/** The option for the random seed. Default: a different one each time. */
export function seedOption(): Option {
  return wholeNumber('--seed <number>', 'the random seed; a new one by default');
}

export function anySeed(): number {
  return Date.now() % 1_000_000;
}

/** Exits with the result of `run`: 0 for true, 1 for false, 2 for an error. */
export function runCommand(name: string, run: () => Promise<boolean>): void {
  run().then(
    (isWell) => process.exit(isWell ? 0 : 1),
    (error: unknown) => {
      process.stderr.write(`${name}: ${messageOf(error)}\n`);
      process.exit(2);
    },
  );
}
