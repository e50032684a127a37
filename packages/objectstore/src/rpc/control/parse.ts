import * as v from 'valibot';
import { StoreError } from '../../model/errors.js';
import { isRedundancy, type Redundancy } from '../../model/redundancy.js';

/** A safe integer from 0. */
export const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

/**
 * Makes the `parse` of a method from a schema. JSON has no `undefined`, so a field that the schema
 * marks optional is absent or has a value.
 */
export function parser<Args>(schema: v.GenericSchema): (args: unknown) => Args {
  return (args) => {
    const parsed = v.safeParse(schema, args, { abortEarly: true });
    if (parsed.success) return parsed.output as Args;
    const [issue] = parsed.issues;
    // The value stays out of the message: it may be a secret.
    const what =
      issue.type === 'check' ? issue.message : `expected ${issue.expected ?? issue.type}`;
    throw new StoreError('InvalidArgument', `${v.getDotPath(issue) ?? 'the argument'}: ${what}`);
  };
}

export const redundancy = v.custom<Redundancy>(isRedundancy, 'expected a redundancy policy');

export const writeWish = v.optional(
  v.object({
    redundancy: v.optional(redundancy),
    size: v.optional(v.picklist(['small', 'large'])),
  }),
);
