import { isArray, type Value } from '@themisdb/base';
import { valueBytes } from '@themisdb/expression';
import type { Drafts, Editor, SqlContext } from '@themisdb/sql';

const itemBytes = 8;

/** The arrays and objects that the variables of one call may change in place. See drafts.ts in `@themisdb/sql`. */
export class VariableDrafts {
  #bySlot: Map<number, Drafts> | undefined;

  /** Runs a routine whose result replaces the variable that is its edited argument. */
  edit(
    slot: number,
    editor: Editor,
    args: readonly Value[],
    read: readonly number[],
    context: SqlContext,
  ): Value {
    const others = args.toSpliced(editor.position, 1);
    for (const each of others) this.share(each, read);
    let drafts = (this.#bySlot ??= new Map()).get(slot);
    if (drafts === undefined)
      this.#bySlot.set(slot, (drafts = { containers: new WeakSet(), addedBytes: Infinity }));
    const before = lengthOf(args[editor.position]!);
    const result = editor.run(args, context, drafts);
    drafts.addedBytes += valueBytes(others) + itemBytes * Math.max(0, lengthOf(result) - before);
    return result;
  }

  /** Call it before a value that was computed from the variables `read` is kept anywhere else. */
  share(value: Value, read: readonly number[]): void {
    if (this.#bySlot === undefined || typeof value !== 'object' || value === null) return;
    for (const slot of read) {
      const drafts = this.#bySlot.get(slot);
      if (drafts !== undefined && holdsDraft(value, drafts)) this.#bySlot.delete(slot);
    }
  }

  /** Call it before the values of these variables are kept anywhere else. */
  release(slots: Iterable<number>): void {
    if (this.#bySlot !== undefined) for (const slot of slots) this.#bySlot.delete(slot);
  }

  /** Notes an assignment, and returns the variable's drafts if its new value is one. */
  assigned(slot: number, value: Value): Drafts | undefined {
    const drafts = this.#bySlot?.get(slot);
    if (drafts?.containers.has(value as object) === true) return drafts;
    this.#bySlot?.delete(slot);
    return undefined;
  }
}

const lengthOf = (value: Value): number => (isArray(value) ? value.length : 0);

function holdsDraft(value: object, { containers }: Drafts): boolean {
  // A set visits a part only once, however often the value contains it.
  const parts = new Set([value]);
  for (const part of parts) {
    if (containers.has(part)) return true;
    for (const item of Object.values(part) as Value[])
      if (typeof item === 'object' && item !== null) parts.add(item);
  }
  return false;
}
