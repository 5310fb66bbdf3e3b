// One pass of a program: reads that can be abandoned, and then the effects on their rows.
import { type Task, type Value, appended, noItems } from '@themisdb/base';
import { type Row, valueBytes } from '@themisdb/expression';
import { type Effects, writeEventsOf, mayChangeSettings, readsSettings } from '@themisdb/planner';
import type { CollectionInfo } from '@themisdb/catalog';
import { type WriteEvent, runsCode } from '@themisdb/storage';
import type { Execution } from '../exec/operator.ts';
import { releaseReturned } from '../exec/writes/modify.ts';
import type { Stage } from './attempt.ts';
import { type Compiler, unsupported } from './compiler.ts';
import { type Step, compileSteps, readsTables, runSteps } from './effects.ts';
import type { PlanPart } from './parts.ts';
import { compilePipeline } from './stages.ts';

/** The operators insert more rows in batches, and then as a load. */
const insertedRowsMax = 64;
/** The results of the effects are held until their end, whereas the operators pass large ones on in parts. */
const steppedRowsMax = 1000;

/** A compiled `PlanPart`. */
interface Part {
  readonly stage: Stage;
  readonly steps: readonly Step[];
  /** The register that its RETURN fills. */
  readonly result: number | undefined;
  /** The writes whose statement triggers fire around this part, rather than around the whole statement. */
  readonly announced: readonly WriteEvent[];
}

export class Pass {
  /** Without effects, `reads` gives the results. Otherwise it gives the rows for `finish`. */
  readonly hasEffects: boolean;
  readonly reads: Stage;
  readonly #parts: readonly Part[];
  /** Tells to which part a row of the reads belongs. */
  readonly #partRegister: number;
  readonly #callsCode: boolean;

  constructor(parts: readonly PlanPart[], effects: Effects, compiler: Compiler) {
    const nodes = parts.flatMap((part) => part.effects);
    const hasEffects = (this.hasEffects = nodes.length > 0);
    this.#callsCode = nodes.some((node) => node.type === 'let' && readsTables(node));
    const writes = effects.writes.filter((node) => nodes.includes(node));
    if (writes.length > parts.length) unsupported('several writes');
    mustNotMissSettings(parts, effects);
    const inserts = writes.some((node) => node.type === 'modify' && node.operation === 'insert');
    const rowsMax = inserts ? insertedRowsMax : hasEffects ? steppedRowsMax : Infinity;
    const hasWritesInWith = effects.writes.some(({ options }) => options.isUncounted === true);
    const partRegister = (this.#partRegister = compiler.layout.allocate());
    this.#parts = parts.map((part, number): Part => {
      const reads = compilePipeline(part.reads, compiler);
      const { steps, result = reads.result } = compileSteps(part.effects, effects, compiler);
      const stage = reads.link((row, attempt) => {
        const { out } = attempt;
        if (out.length === rowsMax) attempt.abandon();
        if (hasEffects) attempt.out = appended(out, row.with(partRegister, number));
        else if (result !== undefined) attempt.out = appended(out, row[result]);
        return false;
      });
      const announced = hasWritesInWith
        ? writeEventsOf(part.effects).filter(({ collection }) => runsCode(collection))
        : noItems;
      return { stage, steps, result, announced };
    });
    this.reads = parts.length === 1 ? this.#parts[0]!.stage : inTurn(this.#parts);
  }

  /**
   * Runs the effects on the rows of `reads`, and returns the results.
   * @param spill Takes the results so far whenever they outgrow the memory. Only the later ones are then returned.
   */
  *finish(
    rows: Value[],
    run: Execution,
    spill?: (results: Value[]) => Promise<void>,
  ): Task<Value[]> {
    if (!this.hasEffects) return rows;
    const parts = this.#parts;
    const results: Value[] = [];
    const held = run.memory.open();
    for (let number = 0; number < parts.length; number++) {
      const { steps, result, announced } = parts[number]!;
      const own = parts.length === 1 ? (rows as Row[]) : this.#rowsOfPart(number, rows as Row[]);
      for (let i = 0; i < announced.length; i++)
        yield Promise.resolve(run.transaction.code.announce(announced[i]!));
      // As with the operators, a row passes all steps before the next only if the order of effects could show.
      const size = run.isRowByRow || this.#callsCode ? 1 : Math.min(run.batchRows, insertedRowsMax);
      for (let start = 0; start < own.length; start += size) {
        if (start > 0 && run.checkpoint()) yield run.pause();
        const batch = own.length <= size ? own : own.slice(start, start + size);
        const done = yield* runSteps(steps, batch, run);
        releaseReturned(run);
        if (result !== undefined)
          for (const row of done) {
            results.push(row[result]!);
            held.charge(valueBytes(row[result]!));
            if (spill === undefined || held.fits()) continue;
            held.release();
            yield spill(results.splice(0));
          }
        // `rows` must not keep what the effects have computed.
        for (const row of batch) row.length = 0;
      }
      for (let i = announced.length - 1; i >= 0; i--) run.transaction.code.conclude(announced[i]!);
    }
    // The caller charges the results from now on.
    held.release();
    return results;
  }

  #rowsOfPart(number: number, rows: readonly Row[]): Row[] {
    return rows.filter((row) => row[this.#partRegister] === number);
  }
}

/** The reads of a pass precede its BEFORE STATEMENT triggers, and the effects of all its parts. */
function mustNotMissSettings(
  parts: readonly PlanPart[],
  { writes, runsCode: hasCode }: Effects,
): void {
  let mayHaveChanged = writes.some(({ collection }) => hasBeforeStatementTrigger(collection));
  for (const { reads, effects } of parts) {
    if (mayHaveChanged && readsSettings(reads))
      unsupported('a setting that the statement can change');
    mayHaveChanged ||= hasCode || effects.some(mayChangeSettings);
  }
}

function hasBeforeStatementTrigger({ sql }: CollectionInfo): boolean {
  return (sql?.triggers ?? []).some(
    ({ timing, level }) => timing === 'before' && level === 'statement',
  );
}

function inTurn(parts: readonly Part[]): Stage {
  return (row, attempt) => {
    for (const { stage } of parts) stage(row.slice(), attempt);
    return false;
  };
}
