import * as v from 'valibot';
import { StoreError } from '../model/errors.js';

export const text = v.optional(v.string());
/** For a value whose absence has a meaning, which an empty text must not get by accident. */
export const filledText = v.optional(v.pipe(v.string(), v.regex(/\S/, 'not be empty')));
export const flag = v.optional(v.boolean());
export const texts = v.optional(v.array(v.string()));
export const whole = v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(0)));
export const callback = v.optional(v.function());
export const signal = v.optional(v.instance(AbortSignal));
export const anyObject = v.optional(v.looseObject({}));

/** Throws `InvalidArgument` for an unknown option or a value of the wrong type. */
export function checkOptions(caller: string, options: unknown, entries: v.ObjectEntries): void {
  // Only a check with a message of its own, such as 'not be empty', leaves one in its issue.
  const parsed = v.safeParse(v.strictObject(entries), options, { abortEarly: true, message: '' });
  if (parsed.success) return;
  const [issue] = parsed.issues;
  const name = v.getDotPath(issue);
  const known = issue.path?.length === 1 ? `; there are: ${Object.keys(entries).join(', ')}` : '';
  let problem = `option "${name}" must be ${issue.expected ?? `a valid ${issue.type}`}`;
  if (name === null) problem = 'the options must be an object';
  else if (issue.expected === 'never') problem = `unknown option "${name}"${known}`;
  else if (issue.message !== '') problem = `option "${name}" must ${issue.message}`;
  else if (issue.input === undefined) problem = `option "${name}" is required`;
  throw new StoreError('InvalidArgument', `${caller}: ${problem}`);
}

/** The defaults with the given values, each of which must be known and of the default's type. */
export function withDefaults<Settings extends object>(
  name: string,
  defaults: Settings,
  given: Partial<Settings> = {},
): Settings {
  const entries = Object.entries(given).filter(([, value]) => value !== undefined);
  for (const [key, value] of entries) {
    if (!Object.hasOwn(defaults, key)) {
      const known = Object.keys(defaults).join(', ');
      throw new StoreError(
        'InvalidConfiguration',
        `no setting ${name}.${key}; there are: ${known}`,
      );
    }
    const type = typeof defaults[key as keyof Settings];
    const isNegative = typeof value === 'number' && !(value >= 0);
    if ((type !== 'undefined' && typeof value !== type) || isNegative) {
      const unit = key.endsWith('Ms') ? ', in milliseconds' : '';
      const wanted = type === 'number' ? `a number of at least 0${unit}` : `a ${type}`;
      throw new StoreError('InvalidConfiguration', `the setting ${name}.${key} must be ${wanted}`);
    }
  }
  return { ...defaults, ...Object.fromEntries(entries) };
}
