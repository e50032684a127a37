/**
 * The `parse` of the OM's methods that S3 calls most. Parsing needs no state, so a gateway thread
 * does it in place of the main thread, and marks its request with `isParsed`.
 */
import { parseDeletion } from './methods/deletion.js';
import { parseKeyGroup } from './methods/keys.js';
import { parseLookup } from './methods/lookup.js';

export const EARLY_PARSERS: ReadonlyMap<string, (args: unknown) => unknown> = new Map([
  ['commitKeys', parseKeyGroup],
  ['deleteKeys', parseDeletion],
  ['lookup', parseLookup],
]);
