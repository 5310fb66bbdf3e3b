import type { EvaluationContext } from '../expression/contract.ts';
import type { Answers } from '../expression/steps.ts';

/** What a context passes on to the execution it belongs to. */
export interface RunServices extends Pick<
  EvaluationContext,
  | 'nowMs'
  | 'namespace'
  | 'user'
  | 'random'
  | 'randomBytes'
  | 'warn'
  | 'charge'
  | 'nextTurn'
  | 'listIndexes'
  | 'steadyLists'
> {}

/** Work of one turn, in units of `EvaluationContext.work`: about a millisecond. */
export const turnUnits = 30_000;

/** Expressions make many small values: their bytes are passed on a few pages at a time. */
const chargedTogether = 16 * 1024;

/** Counts the work of expressions on behalf of one execution. */
export class RunContext implements EvaluationContext {
  readonly nowMs: number;
  readonly namespace: string;
  readonly user: string | null;
  readonly canPause: boolean;
  readonly listIndexes: EvaluationContext['listIndexes'];
  readonly steadyLists: EvaluationContext['steadyLists'];
  answers: Answers | undefined = undefined;
  /** Set when a loop over rows has to call `Run.advance` before it goes on. */
  mustPause = false;
  readonly #services: RunServices;
  #unitsLeft = turnUnits;
  #uncharged = 0;

  constructor(services: RunServices, canPause: boolean) {
    this.nowMs = services.nowMs;
    this.namespace = services.namespace;
    this.user = services.user ?? null;
    this.canPause = canPause;
    this.listIndexes = services.listIndexes;
    this.steadyLists = services.steadyLists;
    this.#services = services;
  }

  work(units: number): boolean {
    this.#unitsLeft -= units;
    if (this.#unitsLeft > 0) return false;
    this.mustPause = true;
    return true;
  }

  nextTurn(): void {
    this.beginTurn();
    this.#services.nextTurn();
  }

  beginTurn(): void {
    this.#unitsLeft = turnUnits;
    this.mustPause = false;
  }

  random(): number {
    return this.#services.random();
  }

  randomBytes(length: number): Uint8Array {
    return this.#services.randomBytes(length);
  }

  warn(...warning: Parameters<EvaluationContext['warn']>): void {
    this.#services.warn(...warning);
  }

  charge(bytes: number): void {
    this.#uncharged += bytes;
    if (this.#uncharged < chargedTogether) return;
    const together = this.#uncharged;
    this.#uncharged = 0;
    this.work(together >> 7);
    this.#services.charge(together);
  }
}
