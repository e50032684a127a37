/** The callback of a `node:fs` operation. */
export type Done<T> = (error: NodeJS.ErrnoException | null, value?: T) => void;

/** Wraps a callback-style operation in a promise; `node:fs/promises` costs twice as much. */
export function called<T>(start: (done: Done<T>) => void): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    start((error, value) => {
      // Some operations call back without an error argument.
      if (error === null || error === undefined) resolve(value as T);
      else reject(error);
    });
  });
}
