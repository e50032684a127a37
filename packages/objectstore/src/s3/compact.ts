type Compact<T> = { [K in keyof T as undefined extends T[K] ? never : K]: T[K] } & {
  [K in keyof T as undefined extends T[K] ? K : never]?: Exclude<T[K], undefined>;
};

/** A copy without the fields that are undefined, as the optional fields of the model need. */
export function compact<const T extends object>(source: T): Compact<T> {
  const result: Record<string, unknown> = {};
  for (const name in source) {
    if (source[name] !== undefined) result[name] = source[name];
  }
  return result as Compact<T>;
}
