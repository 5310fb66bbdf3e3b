import { themisError } from '@themisdb/protocol';
import type {
  ConstraintModes,
  PendingViolation,
  TransactionConstraints,
} from '../../contract/constraints.ts';

/** An immutable list, newest first, so that a savepoint needs only its head. */
export interface PendingViolations {
  readonly violation: PendingViolation;
  readonly older: PendingViolations | undefined;
  /** The size of the whole list. */
  readonly bytes: number;
}

interface Host {
  mustFit(bytes: number, items: number): void;
  runChecks(checks: (() => Promise<void>)[]): Promise<void>;
}

const roundsMax = 1000;

const initialModes: ConstraintModes = { isDeferred: ({ deferrable }) => deferrable === 'deferred' };

/**
 * A deferrable constraint is checked like any other, and only a check that fails is kept and repeated. One that
 * succeeds is final: its reads are locked or validated, and a later write of the transaction has checks of its own.
 *
 * Invariant: a transaction commits only while it has no pending violation.
 */
export class DeferredConstraints implements TransactionConstraints {
  modes: ConstraintModes = initialModes;
  redact: TransactionConstraints['redact'];
  pending: PendingViolations | undefined;
  readonly #host: Host;

  constructor(host: Host) {
    this.#host = host;
  }

  get hasPending(): boolean {
    return this.pending !== undefined;
  }

  involves(name: string): boolean {
    return this.#all().some(({ table, referenced }) => table.name === name || referenced === name);
  }

  tryDefer(violation: PendingViolation): boolean {
    if (!this.modes.isDeferred(violation)) return false;
    this.#host.mustFit(violation.bytes, 0);
    this.pending = withViolation(this.pending, violation);
    return true;
  }

  async check(which: 'all' | 'immediate', round: number = 1): Promise<void> {
    const all = this.#all();
    const isDue = (each: PendingViolation): boolean =>
      which === 'all' || !this.modes.isDeferred(each);
    const due = all.filter(isDue);
    const triggers = due.flatMap((each, i) => (each.isTrigger === true ? i : []));
    await this.#recheck(due.slice(0, triggers[0]));
    this.pending = all.filter((each) => !isDue(each)).reduce(withViolation, undefined);
    for (const [n, at] of triggers.entries()) {
      await due[at]!.recheck();
      await this.#recheck(due.slice(at + 1, triggers[n + 1]));
    }
    // Their writes can have deferred more.
    if (triggers.length === 0) return;
    if (round === roundsMax)
      throw themisError('LIMIT_EXCEEDED', {
        message: 'deferred triggers keep firing each other',
        details: { sqlstate: '54001' },
      });
    await this.check(which, round + 1);
  }

  #recheck(violations: readonly PendingViolation[]): Promise<void> {
    return this.#host.runChecks(
      violations.map(
        (each) => () =>
          each.recheck().catch((error: unknown) => {
            throw this.redact?.(error, each.written) ?? error;
          }),
      ),
    );
  }

  #all(): PendingViolation[] {
    const all: PendingViolation[] = [];
    for (let item = this.pending; item !== undefined; item = item.older) all.push(item.violation);
    return all.reverse();
  }
}

function withViolation(
  older: PendingViolations | undefined,
  violation: PendingViolation,
): PendingViolations | undefined {
  return { violation, older, bytes: (older?.bytes ?? 0) + violation.bytes };
}
