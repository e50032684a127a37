/**
 * A size at which code goes on with another page, batch or round. With `--small-pages` the
 * simulator takes the small one, which short runs reach.
 */
export const loopSize = (size: number, _small: number): number => size;
