import { useSyncExternalStore } from 'react';
import { read, write } from './stored.ts';

/** A value that several parts of the page share. */
export interface Store<T> {
  get(): T;
  set(next: T | ((before: T) => T)): void;
  /** Returns a function that unsubscribes. */
  subscribe(listener: () => void): () => void;
}

export function makeStore<T>(first: T): Store<T> {
  let value = first;
  const listeners = new Set<() => void>();
  return {
    get: () => value,
    set(next) {
      value = typeof next === 'function' ? (next as (before: T) => T)(value) : next;
      for (const listener of listeners) listener();
    },
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}

/** Creates a store that is persisted in local storage under `name`. */
export function makePersistentStore<T>(name: string, first: T): Store<T> {
  const store = makeStore<T>(read(name, first));
  store.subscribe(() => write(name, store.get()));
  return store;
}

export function useStore<T>(store: Store<T>): T {
  return useSyncExternalStore(store.subscribe, store.get);
}
