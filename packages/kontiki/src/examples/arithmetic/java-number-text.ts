const LONG_LIMIT = 2 ** 63;
const PLAIN_MIN = 1e-3;
const PLAIN_LIMIT = 1e7;

/** As Java writes a long that was cast from a double. */
function longText(value: number): string {
  if (value >= LONG_LIMIT) return String(2n ** 63n - 1n);
  return BigInt(value).toString();
}

/**
 * A number as the arithmetic example of Ratis writes it: a whole one that fits
 * a long without a point, any other as `Double.toString` does, with the fewest digits that tell it
 * from its neighbours.
 */
export function javaNumberText(value: number): string {
  if (!Number.isFinite(value)) return String(value);
  const magnitude = Math.abs(value);
  if (Number.isInteger(value) && magnitude <= LONG_LIMIT) return longText(value);
  if (magnitude >= PLAIN_MIN && magnitude < PLAIN_LIMIT) return String(value);
  const shortest = value.toExponential();
  // Java writes two digits at least, the second one as near as can be.
  const text = shortest.includes('.') ? shortest : value.toExponential(1);
  const [digits, exponent] = text.split('e');
  return `${digits}E${Number(exponent)}`;
}
