import { thresholds, type Value } from '@themisdb/base';
import {
  Coded,
  Columns,
  concat,
  Constant,
  sequence,
  Values,
  type Vector,
  vectorOf,
} from '@themisdb/columnar';
import {
  truthy,
  compileCode,
  isMovable,
  attributeWithText,
  kernelOf,
  distanceKernelOf,
  quotientKernelOf,
  keepingKernel,
  isText,
  type Kernel,
  type CompileScope,
  type Evaluate,
  childrenOf,
  isCallOf,
  hasArguments,
  operandsOf,
} from '@themisdb/expression';
import { asAccess, eachAccess, type Expression } from '@themisdb/planner';
import { types, castRoutine } from '@themisdb/sql';
import { rowsOf } from '../batches.ts';
import type { AnyBatch, Execution } from '../operator.ts';
import { applyClosure, Declined, positionsWhere, type Closure } from './apply-closure.ts';

/**
 * An expression, for rows and for batches of columns. Its closures are the only definition of its meaning. For a batch,
 * each operation takes the first way that applies: a kernel, its closure once for each distinct operand, or its closure
 * for each row. A lazy operand is evaluated only for the rows that need it.
 */
export class Calculation {
  readonly value: Evaluate;
  /** Set if the expression only reads a register. */
  readonly register: number | undefined;
  readonly #expression: Expression;
  readonly #scope: CompileScope;
  #compiled: { readonly node: Node | undefined } | undefined;

  /** @param later The scope for compiling parts of the expression when the first batch arrives. */
  constructor(expression: Expression, value: Evaluate, later: CompileScope) {
    this.value = value;
    this.#expression = expression;
    this.#scope = later;
    this.register = registerOf(expression, later);
  }

  /** Returns undefined if the caller has to use rows, because the expression has side effects or large values. */
  async tryVector(columns: Columns, run: Execution): Promise<Vector | undefined> {
    this.#compiled ??= {
      node: isMovable(this.#expression)
        ? new VectorCompiler(this.#scope).compile(this.#expression)
        : undefined,
    };
    try {
      return await this.#compiled.node?.evaluate(columns, run);
    } catch (error) {
      if (!(error instanceof Declined)) throw error;
      columns.computed.clear();
      run.memory.takeTransient();
      return undefined;
    }
  }
}

/** Evaluates several expressions, or returns undefined as `tryVector` does. */
async function tryVectors(
  all: readonly Calculation[],
  columns: Columns,
  run: Execution,
): Promise<Vector[] | undefined> {
  const vectors: Vector[] = [];
  for (const each of all) {
    const vector = await each.tryVector(columns, run);
    if (vector === undefined) return undefined;
    vectors.push(vector);
  }
  return vectors;
}

export interface Evaluated {
  readonly batch: AnyBatch;
  /** One for each expression. */
  readonly vectors: readonly Vector[];
}

/** Yields batches with the values of some expressions. */
export async function* evaluated(
  input: AsyncIterable<AnyBatch>,
  all: readonly Calculation[],
  run: Execution,
): AsyncGenerator<Evaluated, void> {
  const { pausable, memory } = run;
  for await (const batch of input) {
    const vectors = batch instanceof Columns ? await tryVectors(all, batch, run) : undefined;
    if (vectors !== undefined) yield { batch, vectors };
    else
      for (const rows of rowsOf(batch, run))
        for (let start = 0, end = 0; end < rows.length; start = end) {
          const lists = all.map((): Value[] => []);
          // Large values are passed on in parts, so that only one part is in memory.
          for (
            let isFull = false;
            end < rows.length && !isFull;
            end = pausable.mustPause ? await run.advance(end) : end + 1
          ) {
            try {
              for (let k = 0; k < all.length; k++)
                lists[k]![end - start] = all[k]!.value(rows[end]!, pausable);
              isFull = memory.transient > 4 * memory.blockBytes;
            } catch (error) {
              run.interrupted(error);
            }
          }
          if (run.checkpoint()) await run.pause();
          yield {
            batch: end - start === rows.length ? rows : rows.slice(start, end),
            vectors: lists.map((values) =>
              values.length < thresholds.columnRowsMin ? new Values(values) : vectorOf(values),
            ),
          };
        }
    if (vectors !== undefined && run.checkpoint()) await run.pause();
  }
}

function registerOf(expression: Expression, scope: CompileScope): number | undefined {
  const access = asAccess(expression);
  return (
    access &&
    (access.steps.length === 0
      ? scope.register(access.variable)
      : scope.projection(access.variable, access.steps))
  );
}

interface Node {
  /** Equal for common subexpressions. */
  readonly key: string | undefined;
  evaluate(columns: Columns, run: Execution): Vector | Promise<Vector>;
}

/** For the forms that return their first operand with some property: that property. */
const deciders: Readonly<Record<string, (value: Value) => boolean>> = {
  '||': truthy,
  '&&': (value) => !truthy(value),
  or: (value) => value === true,
  and: (value) => value === false,
  coalesce: (value) => value !== null,
};

const eagerTypes = new Set<Expression['type']>([
  'Array',
  'Binary',
  'Call',
  'Form',
  'FunctionCall',
  'Index',
  'Unary',
]);

class VectorCompiler {
  readonly #scope: CompileScope;
  #operations = 0;

  constructor(scope: CompileScope) {
    this.#scope = scope;
  }

  compile(expression: Expression): Node {
    const register = registerOf(expression, this.#scope);
    if (register !== undefined)
      return { key: `#${register}`, evaluate: (columns) => columns.column(register) };
    const whole = this.#closureOf(expression, new Map());
    const { constant } = whole;
    if (constant !== undefined) {
      const key = typeof constant === 'number' && constant !== 0 ? String(constant) : undefined;
      return { key, evaluate: ({ length }) => new Constant(constant, length) };
    }
    const inputsOf = (columns: Columns): Vector[] =>
      whole.registers.map((each) => columns.column(each));
    const byClosure: Node['evaluate'] = (columns, run) =>
      applyClosure(whole, inputsOf(columns), columns.length, run);
    const parts = this.#inParts(expression, byClosure);
    if (parts === undefined) return { key: undefined, evaluate: byClosure };
    const { key } = parts;
    return {
      key,
      async evaluate(columns, run) {
        let result = columns.computed.get(key);
        if (result !== undefined) return result;
        const varying =
          whole.registers.length > 3
            ? undefined
            : inputsOf(columns).filter((each) => !(each instanceof Constant));
        const isRepetitive =
          varying?.length === 0 ||
          (varying?.length === 1 && varying[0] instanceof Coded && expression.type !== 'Array');
        result = await (isRepetitive ? byClosure : parts.evaluate)(columns, run);
        if (key !== undefined) columns.computed.set(key, result);
        return result;
      },
    };
  }

  #inParts(expression: Expression, byClosure: Node['evaluate']): Node | undefined {
    const operands = childrenOf(expression);
    if ((this.#operations += operands.length) > thresholds.kernelOperationsMax) return undefined;
    const name = operationOf(expression);
    const [fused, ...inner] =
      attributeKernel(expression) ??
      quotientKernelOf(expression) ??
      distanceKernelOf(expression) ??
      [];
    if (fused !== undefined) {
      const nodes = inner.map((operand) => this.compile(operand));
      return {
        key: undefined,
        evaluate: async (columns, run) =>
          fused(await evaluateAll(nodes, columns, run)) ?? byClosure(columns, run),
      };
    }
    const isChoice =
      isCallOf(expression, 'case') ||
      (expression.type === 'Ternary' && expression.then !== undefined);
    if (
      (!isChoice && !eagerTypes.has(expression.type)) ||
      isCallOf(expression, 'where', 'sized', 'searched', 'settled')
    )
      return undefined;
    const nodes = operands.map((operand) => this.compile(operand));
    const key = nodes.every((each) => each.key !== undefined)
      ? `${expression.type} ${name}(${nodes.map((each) => each.key).join()})`
      : undefined;
    if (isChoice) return { key, evaluate: (columns, run) => choose(nodes, columns, run) };
    if (Object.hasOwn(deciders, name))
      return { key, evaluate: (columns, run) => firstDeciding(name, nodes, columns, run) };
    return { key, evaluate: this.#operation(expression, operands, nodes) };
  }

  #operation(
    expression: Expression,
    operands: readonly Expression[],
    nodes: readonly Node[],
  ): Node['evaluate'] {
    const kernel = kernelOf(expression);
    // Literals stay in the closure, which may have prepared them.
    const computed = operands.filter(
      (operand) => compileCode(operand, this.#scope).constant === undefined,
    );
    const hoisted = new Map(computed.map((operand) => [operand, this.#scope.allocate()]));
    const closure = {
      ...this.#closureOf(expression, hoisted),
      registers: computed.map((operand) => hoisted.get(operand)!),
    };
    return async (columns, run) => {
      const vectors = await evaluateAll(nodes, columns, run);
      const result = vectors.every((each) => each instanceof Constant)
        ? undefined
        : kernel?.(vectors);
      if (run.pausable.work(columns.length >> 4)) await run.pause();
      return (
        result ??
        applyClosure(
          closure,
          vectors.filter((_, i) => hoisted.has(operands[i]!)),
          columns.length,
          run,
        )
      );
    };
  }

  #closureOf(
    expression: Expression,
    hoisted: ReadonlyMap<Expression, number>,
  ): Closure & { readonly constant: Value | undefined } {
    const scope = this.#scope;
    const registers = new Set<number>();
    const noted = (register: number | undefined): number | undefined => (
      register !== undefined && registers.add(register),
      register
    );
    const { run, constant } = compileCode(expression, {
      ...scope,
      register: (name) => noted(scope.register(name)),
      projection: (name, steps) => noted(scope.projection(name, steps)),
      hoisted: (node) => hoisted.get(node),
    });
    return { run, constant, registers: [...registers], width: scope.allocate() };
  }
}

async function evaluateAll(
  nodes: readonly Node[],
  columns: Columns,
  run: Execution,
): Promise<Vector[]> {
  const vectors: Vector[] = [];
  for (const node of nodes) vectors.push(await node.evaluate(columns, run));
  return vectors;
}

/** Distinguishes the operations among the nodes of one type. */
function operationOf(node: Expression): string {
  if (node.type === 'Call') return node.routine.key;
  if (hasArguments(node)) return node.name;
  return 'operator' in node ? node.operator : '';
}

const castsToNumber = [types.int2, types.int4, types.int8, types.float8].map((type) =>
  castRoutine(types.text, type),
);

/** Most attributes are already what `doc->>'name'` or its cast to a number would make of them. */
function attributeKernel(expression: Expression): [Kernel, Expression] | undefined {
  const text = attributeWithText(expression);
  if (text !== undefined) return [([values]) => (isText(values) ? values : undefined), text];
  const [operand] = operandsOf(expression, ...castsToNumber);
  if (expression.type !== 'Call' || operand === undefined) return undefined;
  const type = expression.routine.resultType.name;
  const number = attributeWithText(operand);
  // A column of jsonb has a second attribute, which can spell an integer as 1.0.
  let attributes = 0;
  if (number !== undefined) eachAccess(operand, () => attributes++);
  return number === undefined || (attributes > 1 && type !== 'float8')
    ? undefined
    : [keepingKernel(type), number];
}

/** Collects the results of a lazy form, whose rows are decided one group after another. */
class Decisions {
  /** The rows that are undecided. */
  open: Columns;
  readonly #parts: Vector[] = [];
  /** For each row, the position of its result among those of all parts. */
  readonly #places: Int32Array;
  #rows: Int32Array;
  #count = 0;

  constructor(columns: Columns) {
    this.open = columns;
    this.#rows = sequence(columns.length);
    this.#places = new Int32Array(columns.length);
  }

  /** Records the results for some positions in `open`. A later result replaces an earlier one. */
  set(positions: Int32Array, results: Vector): void {
    for (let i = 0; i < positions.length; i++)
      this.#places[this.#rows[positions[i]!]!] = this.#count + i;
    this.#count += positions.length;
    if (positions.length > 0) this.#parts.push(results);
  }

  keep(positions: Int32Array): void {
    for (let i = 0; i < positions.length; i++) this.#rows[i] = this.#rows[positions[i]!]!;
    if (positions.length < this.open.length) this.open = this.open.select(positions);
  }

  finish(): Vector {
    return this.#parts.length === 1 ? this.#parts[0]! : concat(this.#parts).gather(this.#places);
  }
}

/** The operands alternate between conditions and results, and end with the result for all other rows. */
async function choose(nodes: readonly Node[], columns: Columns, run: Execution): Promise<Vector> {
  const decisions = new Decisions(columns);
  for (let i = 0; i < nodes.length && decisions.open.length > 0; i += 2) {
    const { open } = decisions;
    const condition =
      i + 1 < nodes.length ? await nodes[i]!.evaluate(open, run) : new Constant(true, open.length);
    const taken = positionsWhere(condition, truthy);
    if (taken.length > 0)
      decisions.set(taken, await (nodes[i + 1] ?? nodes[i]!).evaluate(open.select(taken), run));
    decisions.keep(positionsWhere(condition, deciders['&&']!));
  }
  return decisions.finish();
}

async function firstDeciding(
  name: string,
  nodes: readonly Node[],
  columns: Columns,
  run: Execution,
): Promise<Vector> {
  const decides = deciders[name]!;
  const decisions = new Decisions(columns);
  for (const [i, node] of nodes.entries()) {
    if (decisions.open.length === 0) break;
    const values = await node.evaluate(decisions.open, run);
    // In three-valued logic, a null stays unless a later operand decides.
    if (i > 0 && (name === 'and' || name === 'or')) {
      const changed = positionsWhere(values, (value) => value === null || decides(value));
      decisions.set(changed, values.gather(changed));
    } else decisions.set(sequence(values.length), values);
    if (i + 1 < nodes.length) decisions.keep(positionsWhere(values, (value) => !decides(value)));
  }
  return decisions.finish();
}
