/**
 * Formats a value as one line of roughly `max` characters at most. It reads only the part that is shown,
 * because a cell may hold megabytes.
 */
export function preview(value: unknown, max = 200): string {
  if (typeof value === 'string') return cut(value, max).replaceAll(/\s+/g, ' ');
  const writer = new Writer(max);
  writer.value(value);
  return writer.text;
}

function cut(text: string, max: number): string {
  return text.length <= max ? text : `${text.slice(0, max)}…`;
}

class Writer {
  readonly #max: number;
  text = '';

  constructor(max: number) {
    this.#max = max;
  }

  value(value: unknown): void {
    if (Array.isArray(value)) {
      this.#list('[', ']', value.keys(), (i) => this.value(value[i]));
    } else if (typeof value === 'object' && value !== null) {
      const members = value as Record<string, unknown>;
      this.#list('{', '}', namesOf(members), (name) => {
        this.text += `${cut(name, 100)}: `;
        this.value(members[name]);
      });
    } else if (typeof value === 'string') this.text += JSON.stringify(cut(value, this.#max));
    else this.text += String(value);
  }

  #list<T>(open: string, close: string, items: Iterable<T>, write: (item: T) => void): void {
    this.text += open;
    let isFirst = true;
    for (const item of items) {
      if (!isFirst) this.text += ', ';
      isFirst = false;
      if (this.text.length > this.#max) {
        this.text += '…';
        break;
      }
      write(item);
    }
    this.text += close;
  }
}

/** Iterates without building an array, because an object may have a million attributes. */
function* namesOf(members: Record<string, unknown>): Iterable<string> {
  for (const name in members) if (Object.hasOwn(members, name)) yield name;
}
