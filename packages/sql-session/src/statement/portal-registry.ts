import type { Account, Value } from '@themisdb/base';
import { valueBytes } from '@themisdb/expression';
import { sqlError } from '@themisdb/sql';
import { Portal, statementBytes, type SessionStatement } from './portal.ts';

const portalsMax = 1_000;
/** The parameters of the unnamed portal are charged from this size on. */
const chargedBytesMin = 64 * 1024;

export const wantsHold = ({ hold }: Portal): boolean => hold === 'wanted';

/** The portals and cursors of a session, by name. The unnamed portal has the empty name. */
export class PortalRegistry {
  /** The portal that is being executed, which need not be registered. */
  running: Portal | undefined;
  #unnamed: Portal | undefined;
  readonly #portals = new Map<string, Portal>();
  /** The named portals are numbered in the order of their creation. */
  readonly #numbers = new WeakMap<Portal, number>();
  #lastNumber = 0;
  readonly #openAccount: () => Account;

  /** @param openAccount Returns a new account for the memory of a named portal. */
  constructor(openAccount: () => Account) {
    this.#openAccount = openAccount;
  }

  values(): Iterable<Portal> {
    return this.#unnamed === undefined
      ? this.#portals.values()
      : [this.#unnamed, ...this.#portals.values()];
  }

  /** Returns a matching portal, other than the running one, that has rows left to compute. */
  findLive(matches: (portal: Portal) => boolean): Portal | undefined {
    if (this.#portals.size === 0 && this.#unnamed?.isLive !== true) return undefined;
    for (const portal of this.values())
      if (portal.isLive && portal !== this.running && matches(portal)) return portal;
    return undefined;
  }

  get hasNamed(): boolean {
    return this.#portals.size > 0;
  }

  /** Whether the commit has to compute the remaining rows of a cursor `WITH HOLD`. */
  get mustHold(): boolean {
    return this.findLive(wantsHold) !== undefined;
  }

  /** Closes all portals, except for the cursors `WITH HOLD` whose transaction has committed. */
  endTransaction(isCommitted: boolean): void {
    if (isCommitted && this.#portals.size > 0)
      for (const portal of this.#portals.values())
        if (portal.hold === 'wanted') portal.hold = 'held';
    this.closeWhere(isNotHeld);
  }

  add(name: string, portal: Portal): void {
    if (name === '') this.close(name);
    else if (this.#portals.has(name)) throw sqlError('42P03', `cursor "${name}" already exists`);
    else if (this.#portals.size >= portalsMax)
      throw sqlError('54000', `a session can have at most ${portalsMax} open cursors`);
    else portal.keep(this.#openAccount(), 2 * name.length + statementBytes(portal.statement));
    if (name === '' && valueBytes(portal.params) >= chargedBytesMin)
      portal.keep(this.#openAccount(), 0);
    if (name === '') this.#unnamed = portal;
    else {
      this.#portals.set(name, portal);
      this.#numbers.set(portal, ++this.#lastNumber);
    }
  }

  /** For a savepoint. */
  mark(): number {
    return this.#lastNumber;
  }

  /** Closes the named portals that were created after a mark. */
  rollBackTo(marked: number): void {
    this.closeWhere((portal) => (this.#numbers.get(portal) ?? 0) > marked);
  }

  /** Returns the function that names a present cursor which has been moved or closed by then. Neither can be undone. */
  markPositions(): () => string | undefined {
    if (this.#portals.size === 0) return noCursor;
    const marks = Array.from(this.#portals, ([name, portal]) => {
      return { name, portal, position: portal.position };
    });
    return () =>
      marks.find(
        ({ name, portal, position }) =>
          portal.position !== position || this.#portals.get(name) !== portal,
      )?.name;
  }

  /** Creates a portal. Its parameters have the types of the statement. */
  bind(name: string, statement: SessionStatement, params: readonly Value[]): Portal {
    const portal = new Portal(statement, params);
    this.add(name, portal);
    return portal;
  }

  named(name: string, noun = 'portal'): Portal {
    const portal = name === '' ? this.#unnamed : this.#portals.get(name);
    if (portal === undefined) throw sqlError('34000', `${noun} "${name}" does not exist`);
    return portal;
  }

  /** The rows of `pg_cursors`. */
  describe(): Record<string, Value>[] {
    return [...this.#portals].map(([name, { statement, hold }]) => ({
      name,
      statement: statement.source,
      is_holdable: hold !== 'no',
      is_binary: false,
      is_scrollable: false,
    }));
  }

  /** Without a name, closes all. The running portal only loses its name. */
  close(name?: string): void {
    if (name === undefined) return this.closeWhere(() => true);
    const portal = name === '' ? this.#unnamed : this.#portals.get(name);
    if (portal !== this.running) portal?.close();
    if (name === '') this.#unnamed = undefined;
    else this.#portals.delete(name);
  }

  closeWhere(matches: (portal: Portal) => boolean): void {
    if (this.#unnamed !== undefined && matches(this.#unnamed)) this.close('');
    if (this.#portals.size === 0) return;
    for (const [name, portal] of this.#portals) if (matches(portal)) this.close(name);
  }
}

const noCursor = (): undefined => undefined;
const isNotHeld = ({ hold }: Portal): boolean => hold !== 'held';
