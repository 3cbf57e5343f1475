/** A value outside the component tree. Components that use it render again when it changes. */
import { useLayoutEffect, useState } from 'preact/hooks';

export class SharedValue<Value> {
  #value: Value;
  readonly #listeners = new Set<() => void>();

  constructor(value: Value) {
    this.#value = value;
  }

  get(): Value {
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

export function useShared<Value>(shared: SharedValue<Value>): Value {
  const [, setCount] = useState(0);
  useLayoutEffect(() => shared.subscribe(() => setCount((count) => count + 1)), [shared]);
  return shared.get();
}
