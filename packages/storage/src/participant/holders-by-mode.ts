import type { KeyText } from '../format/keys.ts';
import type { LockModes } from '../commit/lock-modes.ts';

export interface ModeGroup<Holder> {
  readonly modes: LockModes;
  /** Never empty, and in the order of arrival. Most groups never get a second holder, and need no set. */
  holders: [Holder] | Set<Holder>;
}

const noGroups: readonly never[] = [];

/** The owners or the waiters of each key. They are grouped by mode, so that no check has to visit all of them. */
export class HoldersByMode<Holder> {
  readonly #groups = new Map<KeyText, ModeGroup<Holder>[]>();

  get size(): number {
    return this.#groups.size;
  }

  has(key: KeyText): boolean {
    return this.#groups.has(key);
  }

  keys(): Iterable<KeyText> {
    return this.#groups.keys();
  }

  of(key: KeyText): readonly ModeGroup<Holder>[] {
    return this.#groups.get(key) ?? noGroups;
  }

  add(key: KeyText, modes: LockModes, holder: Holder): void {
    const groups = this.#groups.get(key);
    const known = groups?.[positionOf(groups, modes)];
    if (known !== undefined) {
      known.holders = (known.holders instanceof Set ? known.holders : new Set(known.holders)).add(
        holder,
      );
      return;
    }
    const group: ModeGroup<Holder> = { modes, holders: [holder] };
    if (groups === undefined) this.#groups.set(key, [group]);
    else groups.push(group);
  }

  delete(key: KeyText, modes: LockModes, holder: Holder): void {
    const groups = this.#groups.get(key)!;
    const at = positionOf(groups, modes);
    const { holders } = groups[at]!;
    if (holders instanceof Set && holders.size > 1) holders.delete(holder);
    else if (groups.length > 1) groups.splice(at, 1);
    else this.#groups.delete(key);
  }
}

/** Returns the length of `groups` if none has these modes. */
function positionOf(groups: readonly { readonly modes: LockModes }[], modes: LockModes): number {
  let at = 0;
  while (at < groups.length && groups[at]!.modes !== modes) at++;
  return at;
}
