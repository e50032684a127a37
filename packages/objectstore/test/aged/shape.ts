/** What a generated store holds: so many containers, each with the same objects under new names. */
import { createHash } from 'node:crypto';

const [MIN_BYTES, MAX_BYTES] = [8000, 12_000_000];
/** Makes small objects so much more frequent that the mean is 0.8 MB. */
const SKEW = 2.2;
/** More would not fit into a container of 1 GiB. */
export const MAX_OBJECTS_PER_CONTAINER = 1000;

export interface Shape {
  readonly containers: number;
  /** Of the objects of one container. Objects of 0 bytes make only keys. */
  readonly sizes: readonly number[];
}

export const range = (count: number, from = 0): number[] =>
  Array.from({ length: count }, (_, n) => from + n);

export const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

/** Rounds the objects to the same number in each container. */
export function shapeOf(objects: number, containers: number): Shape {
  if (objects < containers || objects > containers * MAX_OBJECTS_PER_CONTAINER) {
    throw new RangeError(
      `${containers} containers cannot hold ${objects} objects, since each has 1 to ` +
        `${MAX_OBJECTS_PER_CONTAINER}. Change --objects or --containers`,
    );
  }
  const count = Math.round(objects / containers);
  const sizeOf = (n: number): number =>
    Math.round(MIN_BYTES * (MAX_BYTES / MIN_BYTES) ** (((n + 0.5) / count) ** SKEW));
  return { containers, sizes: range(count).map(sizeOf) };
}

export const objectsIn = ({ containers, sizes }: Shape): number => containers * sizes.length;

/** Each of the prefixes from `0/` to `9/` has a tenth of the containers. */
export function nameOf(container: number, n: number): string {
  const hash = (Math.imul(container * 1009 + n, 0x9e3779b1) >>> 0).toString(16);
  const [folder, file] = [`${container}`.padStart(8, '0'), `${n}`.padStart(5, '0')];
  return `${container % 10}/${folder}/${file}-${hash}.bin`;
}

export const namesIn = ({ containers, sizes }: Shape): string[] =>
  range(containers).flatMap((container) => sizes.map((_, n) => nameOf(container, n)));

/** The bytes of object `n` of any container. They cannot be compressed. */
export const contentOf = ({ sizes }: Shape, n: number): Buffer =>
  createHash('shake128', { outputLength: sizes[n]! }).update(`${n}`).digest();

/** Runs `count` tasks, `width` at a time. */
export async function inParallel(count: number, width: number, task: (n: number) => unknown) {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await task(next++);
  };
  await Promise.all(range(width).map(work));
}
