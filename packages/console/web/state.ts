import { useEffect, useState } from 'preact/hooks';

/** A value outside the component tree. */
export class Shared<Value> {
  #value: Value;
  readonly #listeners = new Set<() => void>();

  constructor(value: Value) {
    this.#value = value;
  }

  get value(): Value {
    return this.#value;
  }

  set(value: Value): void {
    this.#value = value;
    for (const listener of this.#listeners) listener();
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

export function useShared<Value>(shared: Shared<Value>): Value {
  const [, setSeen] = useState({ value: shared.value });
  useEffect(() => {
    const update = () =>
      setSeen((seen) => (seen.value === shared.value ? seen : { value: shared.value }));
    update();
    return shared.subscribe(update);
  }, [shared]);
  return shared.value;
}
