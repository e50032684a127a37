const LONG_LIMIT = 2 ** 63;
const PLAIN_MIN = 1e-3;
const PLAIN_LIMIT = 1e7;

/** As Java writes a long that was cast from a double. */
function longText(value: number): string {
  if (value >= LONG_LIMIT) return String(2n ** 63n - 1n);
  return BigInt(value).toString();
}

/**
 * Formats a number as the Ratis arithmetic example does: an integer that fits a long has no decimal
 * point; anything else follows `Double.toString`, with the fewest digits that identify it.
 */
export function javaNumberText(value: number): string {
  if (!Number.isFinite(value)) return String(value);
  const magnitude = Math.abs(value);
  if (Number.isInteger(value) && magnitude <= LONG_LIMIT) return longText(value);
  if (magnitude >= PLAIN_MIN && magnitude < PLAIN_LIMIT) return String(value);
  const shortest = value.toExponential();
  // Java writes at least two digits, with the second one correctly rounded.
  const text = shortest.includes('.') ? shortest : value.toExponential(1);
  const [digits, exponent] = text.split('e');
  return `${digits}E${Number(exponent)}`;
}
