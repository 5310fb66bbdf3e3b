import type { Env } from '@themisdb/base';
import type { EvaluationContext, ReplayLog } from '@themisdb/expression';

/** The services that a context delegates to its execution. */
export interface ExecutionServices extends Pick<
  EvaluationContext,
  'warn' | 'nextTimeSlice' | 'listIndexes' | 'invariants'
> {
  readonly random: Env['random'];
  readonly memory: { chargeTransient(bytes: number): void };
}

/** The work in one expression time slice, in units of `EvaluationContext.work`: about a millisecond. */
const sliceUnits = 30_000;
const overdueUnits = 100 * sliceUnits;

/** Expressions allocate many small values, so their bytes are charged in chunks of this size. */
const chargedTogether = 16 * 1024;

/** Counts the work of expressions on behalf of one execution. */
export class RunContext implements EvaluationContext {
  readonly nowMs: number;
  readonly namespace: string;
  readonly user: string | null;
  readonly hasTokenLimits: boolean;
  readonly session: EvaluationContext['session'];
  readonly canPause: boolean;
  replayLog: ReplayLog | undefined = undefined;
  /** Set when a row loop must call `Execution.advance` before it continues. */
  mustPause = false;
  declare sleepMs?: number | undefined;
  readonly #services: ExecutionServices;
  #unitsLeft = sliceUnits;
  #uncharged = 0;

  constructor(
    services: ExecutionServices,
    caller: Pick<EvaluationContext, 'namespace' | 'user' | 'hasTokenLimits' | 'session'>,
    nowMs: number,
    canPause: boolean,
  ) {
    this.nowMs = nowMs;
    this.namespace = caller.namespace;
    this.user = caller.user ?? null;
    this.hasTokenLimits = caller.hasTokenLimits === true;
    this.session = caller.session;
    this.canPause = canPause;
    this.#services = services;
  }

  get listIndexes(): EvaluationContext['listIndexes'] {
    return this.#services.listIndexes;
  }

  get invariants(): EvaluationContext['invariants'] {
    return this.#services.invariants;
  }

  work(units: number): boolean {
    this.#unitsLeft -= units;
    if (this.#unitsLeft > 0) return false;
    this.mustPause = true;
    return true;
  }

  get isOverdue(): boolean {
    return this.#unitsLeft < -overdueUnits;
  }

  nextTimeSlice(): void {
    this.beginTimeSlice();
    this.#services.nextTimeSlice();
  }

  beginTimeSlice(): void {
    this.#unitsLeft = sliceUnits;
    this.mustPause = false;
  }

  random(): number {
    return this.#services.random.float();
  }

  randomBytes(length: number): Uint8Array {
    return this.#services.random.bytes(length);
  }

  warn(...warning: Parameters<EvaluationContext['warn']>): void {
    this.#services.warn(...warning);
  }

  charge(bytes: number): void {
    this.#uncharged += bytes;
    if (Math.abs(this.#uncharged) < chargedTogether) return;
    const together = this.#uncharged;
    this.#uncharged = 0;
    if (together > 0) this.work(together >> 7);
    this.#services.memory.chargeTransient(together);
  }
}
