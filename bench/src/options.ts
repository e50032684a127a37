import { parseArgs } from 'node:util';

/** The options that the single-group benchmarks share. */
export interface BenchOptions {
  /** Mutual TLS between all processes. */
  readonly tls: boolean;
  readonly seconds: number;
  readonly warmupSeconds: number;
  readonly inFlight: number;
  /** The size of a value, or of the snapshot. */
  readonly sizeBytes: number;
  /** Where the servers keep their data; the temporary directory by default. */
  readonly directory: string | undefined;
  /** A file for the result as JSON. */
  readonly json: string | undefined;
  /** Extra settings for the servers. */
  readonly properties: Readonly<Record<string, string>>;
}

/** A benchmark's default options. */
export interface WorkloadDefaults {
  readonly inFlight: number;
  readonly sizeBytes: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
}

export const OPTIONS_HELP = `
Options of writes, files and snapshot (metrics, syncs and history use those that apply):
  --seconds N        duration of the measurement
  --warmup N         seconds of load before it
  --in-flight N      concurrent requests
  --size BYTES       size of a value, or of the snapshot
  --plain            without TLS
  --directory DIR    where the servers keep their data
  -D KEY=VALUE       a setting for the servers, repeatable
  --json FILE        also write the result as JSON
`;

/** Throws on an option that is unknown or out of range. */
export function parseOptions(args: readonly string[], defaults: WorkloadDefaults): BenchOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      seconds: { type: 'string' },
      warmup: { type: 'string' },
      'in-flight': { type: 'string' },
      size: { type: 'string' },
      plain: { type: 'boolean', default: false },
      directory: { type: 'string' },
      define: { type: 'string', short: 'D', multiple: true, default: [] },
      json: { type: 'string' },
    },
  });
  return {
    tls: !values.plain,
    seconds: wholeNumber('--seconds', values.seconds, defaults.seconds, 1),
    warmupSeconds: wholeNumber('--warmup', values.warmup, defaults.warmupSeconds, 0),
    inFlight: wholeNumber('--in-flight', values['in-flight'], defaults.inFlight, 1),
    sizeBytes: wholeNumber('--size', values.size, defaults.sizeBytes, 8),
    directory: values.directory,
    json: values.json,
    properties: Object.fromEntries(values.define.map(parseSetting)),
  };
}

/** Parses the value of an option. Throws unless it is an integer of at least `least`. */
export function wholeNumber(
  name: string,
  text: string | undefined,
  absent: number,
  least: number,
): number {
  if (text === undefined) return absent;
  const value = Number(text);
  if (Number.isInteger(value) && value >= least) return value;
  throw new Error(`${name} ${text}: expected an integer of at least ${least}`);
}

/** Parses `KEY=VALUE`. Throws on anything else. */
export function parseSetting(text: string): [string, string] {
  const at = text.indexOf('=');
  if (at < 1) throw new Error(`-D ${text}: expected KEY=VALUE`);
  return [text.slice(0, at), text.slice(at + 1)];
}
