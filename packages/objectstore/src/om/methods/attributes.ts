import type { KeyAttributes } from '../../model/namespace.js';

/**
 * Leaves out what is empty, to keep the row small. An ACL without grants is not the default one.
 */
export function compact(
  attributes: { readonly [Name in keyof KeyAttributes]?: KeyAttributes[Name] | undefined } = {},
): KeyAttributes | undefined {
  const kept = Object.entries(attributes).filter(([name, value]) =>
    Array.isArray(value) ? value.length > 0 || name === 'grants' : value === true,
  );
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}
