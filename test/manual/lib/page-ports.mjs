/** Gives each port that a page names a free one in its place. */
import { findFreePorts } from 'kontiki/testing';

/** A node of the store listens on the ports after its first, so ports are moved in ranges. */
const RANGE_PORTS = 10;
/** The defaults of the store, from the cluster's first port to that of S3, are one range. */
const STORE_RANGE = { first: 9854, count: 30 };
/** Defaults that a page need not name: the store's, MinIO's, and Ozone's for gRPC. */
const DEFAULTS = [STORE_RANGE.first, 9000, 8981];

const NUMBER = /(?<![\w.-])[5-9]\d{3}(?![\w-])/g;
/** After a colon or the word "port", in a call of `listen`, or from 7000 to 7099. */
const PORT = /(?<=:|port[ =:]+|listen\()[5-9]\d{3}\b|\b70\d\d\b/gi;

function rangeOf(port) {
  const { first, count } = STORE_RANGE;
  if (port >= first && port < first + count) return STORE_RANGE;
  return { first: port - (port % RANGE_PORTS), count: RANGE_PORTS };
}

/** The first of `count` free ports that follow each other. */
async function freeRange(count) {
  let [first] = await findFreePorts(1);
  for (let last = first; last - first + 1 < count; ) {
    const [next] = await findFreePorts(1);
    if (next !== last + 1) first = next;
    last = next;
  }
  return first;
}

/** Reserves ports for those in `commands`, and returns a function that puts them into a text. */
export async function portMover(commands) {
  const moved = new Map();
  for (const port of [...DEFAULTS, ...(commands.match(PORT) ?? []).map(Number)]) {
    const { first, count } = rangeOf(port);
    if (!moved.has(first)) moved.set(first, await freeRange(count));
  }
  return (text) =>
    text.replace(NUMBER, (number) => {
      const { first } = rangeOf(Number(number));
      return moved.has(first) ? String(moved.get(first) + (Number(number) - first)) : number;
    });
}
