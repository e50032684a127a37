import { editDistance } from './edit-distance.js';
import { InvalidArgumentError } from './errors.js';
import { printable } from './printable.js';

/** The type of an option's value. `any` is for values that the callee checks itself. */
export type OptionType = 'string' | 'number' | 'boolean' | 'function' | 'object' | 'signal' | 'any';

/** The options that a function takes, by name. */
export type OptionTypes = Readonly<Record<string, OptionType>>;

/** Like OptionTypes, but the compiler checks that it lists exactly the properties of `T`. */
export type OptionTypesOf<T> = { readonly [Name in keyof T]-?: OptionType };

const SUGGESTION_DISTANCE = 2;

/** Names the type of a value for an error message, such as "a string" or "an instance of Map". */
export function typeText(value: unknown): string {
  if (value === undefined || value === null) return String(value);
  if (typeof value !== 'object') return `a ${typeof value}`;
  if (Array.isArray(value)) return 'an array';
  const name: unknown = Object.getPrototypeOf(value)?.constructor?.name;
  const isNamed = typeof name === 'string' && name !== '' && name !== 'Object';
  return isNamed ? `an instance of ${name}` : 'an object';
}

function isSignal(value: unknown): boolean {
  return typeof value === 'object' && value !== null && 'aborted' in value;
}

function hasType(value: unknown, type: OptionType): boolean {
  if (value === undefined || type === 'any') return true;
  return type === 'signal' ? isSignal(value) : typeof value === type && value !== null;
}

/** Suggests the known name that was probably meant, or else lists all of them. */
export function suggestionFor(name: string, known: readonly string[]): string {
  const given = name.slice(0, 100).toLowerCase();
  const meant = known.find((one) => {
    const limit = Math.min(SUGGESTION_DISTANCE, Math.floor(one.length / 3));
    return one.toLowerCase() === `${given}ms` || editDistance(one.toLowerCase(), given) <= limit;
  });
  if (meant !== undefined) return `did you mean "${meant}"?`;
  return known.length === 0 ? 'there are none' : `there are: ${known.join(', ')}`;
}

/** Describes each unknown option and each value of the wrong type. Empty if all is well. */
export function optionProblems(options: unknown, types: OptionTypes): string[] {
  if (options === undefined) return [];
  if (typeof options !== 'object' || options === null || Array.isArray(options)) {
    return [`the options must be an object, not ${typeText(options)}`];
  }
  if (isSignal(options)) return ['pass an AbortSignal as { signal }'];
  const problems: string[] = [];
  for (const [name, value] of Object.entries(options)) {
    const type = Object.hasOwn(types, name) ? types[name] : undefined;
    if (type === undefined) {
      const suggestion = suggestionFor(name, Object.keys(types));
      problems.push(`unknown option "${printable(name)}"; ${suggestion}`);
    } else if (!hasType(value, type)) {
      const wanted = { signal: 'an AbortSignal', object: 'an object' }[type as string];
      problems.push(`option "${name}" must be ${wanted ?? `a ${type}`}, not ${typeText(value)}`);
    }
  }
  return problems;
}

/** Throws InvalidArgumentError for an unknown option or a value of the wrong type. */
export function requireOptions(caller: string, options: unknown, types: OptionTypes): void {
  const [problem] = optionProblems(options, types);
  if (problem !== undefined) throw new InvalidArgumentError(`${caller}: ${problem}`);
}

/** The longest delay that Node's timers support. */
const DELAY_MAX_MS = 2 ** 31 - 1;

/** Throws InvalidArgumentError unless the value is a positive delay, or Infinity for none. */
export function requireTimeout(caller: string, name: string, valueMs: number): void {
  if (valueMs > 0 && (valueMs <= DELAY_MAX_MS || valueMs === Number.POSITIVE_INFINITY)) return;
  throw new InvalidArgumentError(
    `${caller}: option "${name}" must be from 1 to ${DELAY_MAX_MS}, or Infinity, not ${valueMs}`,
  );
}
