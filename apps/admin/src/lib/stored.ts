const prefix = 'themis-console.';

/** Reads from local storage. If storage is unavailable (private window, full disk), returns the default. */
export function read<T>(name: string, otherwise: T): T {
  try {
    const text = localStorage.getItem(prefix + name);
    return text === null ? otherwise : (JSON.parse(text) as T);
  } catch {
    return otherwise;
  }
}

/** Returns false if the value could not be stored. */
export function write(name: string, value: unknown): boolean {
  try {
    if (value === undefined) localStorage.removeItem(prefix + name);
    else localStorage.setItem(prefix + name, JSON.stringify(value));
    return true;
  } catch {
    return false;
  }
}

/** Calls the listener with the name of each value that another window of this browser writes. */
export function onWrittenElsewhere(listener: (name: string) => void): void {
  addEventListener('storage', ({ key }) => {
    if (key?.startsWith(prefix) === true) listener(key.slice(prefix.length));
  });
}
