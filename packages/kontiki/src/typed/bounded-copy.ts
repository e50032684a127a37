import { types } from 'node:util';
import { UnsupportedValueError } from './errors.js';
import {
  append,
  type ContainerKind,
  copyLeaf,
  emptyContainer,
  isLeaf,
  isObject,
  kindOf,
  type Leaf,
} from './state/values.js';

/** More than the codec accepts, and far less than the stack allows. */
const DEPTH_MAX = 128;

function* entriesOf(container: object, kind: ContainerKind): Iterable<readonly [unknown, unknown]> {
  if (kind === 'map') yield* container as Map<unknown, unknown>;
  else if (kind === 'object' || kind === 'dictionary') {
    for (const key of Object.keys(container)) yield [key, Reflect.get(container, key)];
  } else for (const value of container as Iterable<unknown>) yield [undefined, value];
}

/** A lower bound of the characters that a value takes, without those of its elements. */
function sizeOf(value: unknown, sizeMax: number): number {
  if (typeof value === 'string' || types.isUint8Array(value)) return 1 + value.length;
  // Converting a huge bigint to decimal digits takes minutes.
  const isHuge = typeof value === 'bigint' && BigInt.asIntN(4 * sizeMax, value) !== value;
  return isHuge ? Number.POSITIVE_INFINITY : 1;
}

/**
 * Copies plain data in time that depends only on `sizeMax`, whatever the value is: cyclic, shared
 * many times over, sparse, or made up by getters. Throws UnsupportedValueError if its text would
 * have more than about `sizeMax` characters, and whatever its getters throw.
 */
export function boundedCopy(root: unknown, sizeMax: number): unknown {
  let size = 0;
  const copy = (value: unknown, depth: number): unknown => {
    size += sizeOf(value, sizeMax);
    if (size > sizeMax || depth > DEPTH_MAX) throw new UnsupportedValueError('it is too large');
    if (!isObject(value)) return value;
    const kind = kindOf(value);
    if (isLeaf(kind)) return copyLeaf(value as Leaf);
    const container = emptyContainer(kind);
    for (const [key, element] of entriesOf(value, kind)) {
      const keyCopy = key === undefined ? key : copy(key, depth + 1);
      append(container, kind, keyCopy, copy(element, depth + 1));
    }
    return container;
  };
  return copy(root, 0);
}
