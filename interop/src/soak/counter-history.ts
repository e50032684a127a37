/** An increment or a read of one counter, as its client saw it. */
export interface CounterOperation {
  readonly kind: 'increment' | 'read';
  readonly client: string;
  readonly invokedMs: number;
  /** Infinity when the outcome is unknown. */
  readonly returnedMs: number;
  /** The reply: the new value, or the value read. */
  readonly value: number | undefined;
}

/** The position in the only possible linearization: by value, with reads after increments. */
function placeOf({ kind, value }: CounterOperation): number {
  return 2 * (value ?? 0) + (kind === 'read' ? 1 : 0);
}

function describe(operation: CounterOperation): string {
  const { client, kind, value, invokedMs, returnedMs } = operation;
  return `${client}: ${kind} -> ${value} [${invokedMs.toFixed(1)}, ${returnedMs.toFixed(1)}]`;
}

/** No operation may return before one with a lower position was invoked. */
function outOfOrder(answered: readonly CounterOperation[]): string[] {
  const violations: string[] = [];
  const ordered = [...answered].sort((a, b) => placeOf(a) - placeOf(b));
  let latest: CounterOperation | undefined;
  for (let i = 0; i < ordered.length; ) {
    const place = placeOf(ordered[i] as CounterOperation);
    let end = i;
    while (end < ordered.length && placeOf(ordered[end] as CounterOperation) === place) end++;
    const same = ordered.slice(i, end);
    for (const operation of same) {
      if (latest !== undefined && operation.returnedMs < latest.invokedMs) {
        violations.push(`${describe(operation)} returned before ${describe(latest)} began`);
      }
    }
    for (const operation of same) {
      if (latest === undefined || operation.invokedMs > latest.invokedMs) latest = operation;
    }
    i = end;
  }
  return violations;
}

/**
 * Values that no increment returned must come from increments of unknown result that began in time.
 */
function unexplained(
  answered: readonly CounterOperation[],
  unknown: readonly CounterOperation[],
): string[] {
  const increments = new Set(
    answered.filter(({ kind }) => kind === 'increment').map(({ value }) => value),
  );
  const byValue = [...answered].sort((a, b) => (b.value ?? 0) - (a.value ?? 0));
  const highest = byValue[0]?.value ?? 0;
  // From the highest value down: when a value at least this high was first seen.
  const missing: { readonly value: number; readonly seenMs: number }[] = [];
  let seenMs = Number.POSITIVE_INFINITY;
  let next = 0;
  for (let value = highest; value > 0; value--) {
    for (let one = byValue[next]; one !== undefined && (one.value ?? 0) >= value; ) {
      seenMs = Math.min(seenMs, one.returnedMs);
      one = byValue[++next];
    }
    if (!increments.has(value)) missing.push({ value, seenMs });
  }
  missing.sort((a, b) => a.seenMs - b.seenMs);
  const begun = unknown.map(({ invokedMs }) => invokedMs).sort((a, b) => a - b);
  return missing
    .filter(({ seenMs: atMs }, i) => (begun[i] ?? Number.POSITIVE_INFINITY) > atMs)
    .map(({ value }) => `value ${value} was seen, but no increment can have made it`);
}

/**
 * The violations of linearizability; empty if there are none. The check is simple because
 * increments return the new value, which determines the order.
 */
export function checkCounterHistory(history: readonly CounterOperation[]): string[] {
  const answered = history.filter(({ value }) => value !== undefined);
  const unknown = history.filter(({ value, kind }) => value === undefined && kind === 'increment');
  const increments = answered.filter(({ kind }) => kind === 'increment');
  const repeated = increments.length - new Set(increments.map(({ value }) => value)).size;
  return [
    ...(repeated > 0 ? [`${repeated} increments answered a value that another one did`] : []),
    ...outOfOrder(answered),
    ...unexplained(answered, unknown),
  ];
}
