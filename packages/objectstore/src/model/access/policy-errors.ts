import { StoreError } from '../errors.js';

/** S3 shows it as `MalformedPolicy`. */
export function malformedPolicy(problem: string): StoreError {
  return new StoreError('InvalidArgument', `the policy is refused: ${problem}`, {
    details: { s3Code: 'MalformedPolicy' },
  });
}

export function shown(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing';
  return text.length > 120 ? `${text.slice(0, 120)}...` : text;
}

export function objectIn(value: unknown, name: string): Readonly<Record<string, unknown>> {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
    return value as Record<string, unknown>;
  }
  throw malformedPolicy(`${name} must be an object, and is ${shown(value)}`);
}

/** One value stands for a list of one. An empty list is a mistake, whose meaning nobody expects. */
export function textsIn(value: unknown, name: string): string[] {
  const list: unknown[] = Array.isArray(value) ? value : [value];
  if (list.length > 0 && list.every((one) => typeof one === 'string')) return list;
  throw malformedPolicy(`${name} must be a text or a list of texts, and is ${shown(value)}`);
}
