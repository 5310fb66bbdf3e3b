// The expressions of stored code. Those without subqueries skip the planner, and are evaluated directly.
import { awaited, perform, type Awaitable, type Task, type Value } from '@themisdb/base';
import {
  editorsOf,
  mustFitBudget,
  type Editor,
  type pg,
  type SqlContext,
  type SqlType,
} from '@themisdb/sql';
import type { CollectionInfo } from '@themisdb/catalog';
import {
  compileExpression,
  type Evaluate,
  type EvaluationContext,
  QueryLocalCache,
} from '@themisdb/expression';
import type { Expression } from '../../plan/expression.ts';
import type { PlanNode } from '../../plan/node.ts';
import { isAggregateCall } from '../expressions/bind-call.ts';
import { isUserAggregate } from './bind-routine.ts';
import { binders, parameterVariables } from '../bind.ts';
import { resolved } from '../expressions/coerce.ts';
import {
  bind,
  BindContext,
  clockParameter,
  parameterArray,
  type Scope,
  type Site,
  type SqlSchema,
  type AssignmentTarget,
} from '../context.ts';
import { Scope as NameScope } from '../scope.ts';
import { walk } from '../tree.ts';
import { assignedInCode } from './code-assignment.ts';
import { isVolatile } from '../expressions/typed.ts';

export interface CodeEvaluation {
  readonly context: EvaluationContext;
  call(
    through: NonNullable<Extract<PlanNode, { type: 'let' }>['through']>,
    args: Value,
  ): Awaitable<Value>;
  /** Runs the outermost call instead, if the result is assigned to the parameter of one of `CodeExpression.edits`. */
  readonly edit?: ((args: readonly Value[]) => Value) | undefined;
}

interface CodeEdit {
  /** The position of a parameter of which the result is a changed copy, as in `array_append($1, 7)`. */
  readonly parameter: number;
  readonly editor: Editor;
}

export interface CodeExpression {
  readonly type: SqlType;
  /** The functions and domains that it uses. */
  readonly definitions: readonly CollectionInfo[];
  /** Whether it calls stored code that reads the snapshot of its caller. */
  readonly readsSnapshot: boolean;
  readonly isVolatile: boolean;
  readonly sessionCalls: ReadonlySet<string>;
  readonly edits: readonly CodeEdit[];
  evaluate(params: readonly Value[], clock: Value, evaluation: CodeEvaluation): Awaitable<Value>;
}

function needsPlanner(tree: unknown, schema: SqlSchema): boolean {
  let needs = false;
  walk(
    tree,
    (node) =>
      !(needs ||=
        'SubLink' in node ||
        ('FuncCall' in node &&
          (node.FuncCall.over !== undefined ||
            isAggregateCall(node.FuncCall) ||
            isUserAggregate(node.FuncCall, schema)))),
  );
  return needs;
}

function editsIn(call: Expression, parameters: number): CodeEdit[] {
  if (call.type !== 'Call') return [];
  return editorsOf(call.routine).flatMap((editor) => {
    const edited = call.arguments[editor.position];
    const parameter =
      edited?.type === 'Reference' ? Number(/^@(\d+)$/.exec(edited.name)?.[1]) - 1 : NaN;
    return parameter < parameters ? [{ editor, parameter }] : [];
  });
}

/** Compiles an expression over parameters. Returns undefined if it has to run as a query. */
export function compileCodeExpression(
  node: pg.Node,
  schema: SqlSchema,
  declared: readonly SqlType[],
  target?: AssignmentTarget,
): CodeExpression | undefined {
  if (needsPlanner([node, target?.part], schema)) return undefined;
  const context = new BindContext(schema, binders, declared);
  const scope: Scope = new NameScope();
  scope.variables = parameterVariables(context);
  const nodes: PlanNode[] = [];
  let hasSet = false as boolean;
  const site: Site = {
    context,
    scope,
    nodes,
    clause: 'SELECT',
    setCall: (call) => ((hasSet = true), call),
  };
  const given = bind(node, site);
  const value = target ? assignedInCode(given, target, site) : resolved(given, context);
  if (hasSet || !nodes.every((each) => each.type === 'let')) return undefined;
  const { literals, hasParameterArray } = context;
  const names = [
    ...(hasParameterArray ? [parameterArray] : declared.map((_, i) => i + 1)),
    clockParameter,
    ...literals.keys(),
  ]
    .map((name) => `@${name}`)
    .concat(nodes.map((each) => each.variable));
  const compile = (expression: Expression): Evaluate =>
    compileExpression(expression, {
      register: (name) => (names.includes(name) ? names.indexOf(name) : undefined),
      projection: () => undefined,
      hoisted: () => undefined,
      allocate: () => names.push('') - 1,
      bind: () => undefined,
    });
  const steps = nodes.map((each) => ({
    through: each.through,
    register: names.indexOf(each.variable),
    run: compile(each.value),
  }));
  const [last, constants] = [compile(value.expression), [...literals.values()]];
  const edits = editsIn(value.expression, declared.length);
  const call = edits.length > 0 && value.expression.type === 'Call' ? value.expression : undefined;
  const operands = call?.arguments.map(compile);
  function finish(row: Value[], evaluation: CodeEvaluation): Value {
    if (evaluation.edit === undefined) return last(row, evaluation.context);
    const args: Value[] = [];
    for (const operand of operands!) args.push(operand(row, evaluation.context));
    const isNull = call!.routine.isStrict && args.includes(null);
    return isNull ? null : evaluation.edit(args);
  }
  function* stepwise(row: Value[], evaluation: CodeEvaluation): Task<Value> {
    for (const { run, through, register } of steps) {
      const own = yield* awaited(run(row, evaluation.context));
      row[register] =
        through === undefined || own === null ? own : yield* awaited(evaluation.call(through, own));
    }
    return finish(row, evaluation);
  }
  return {
    edits,
    type: value.type,
    definitions: [...context.definitions],
    sessionCalls: context.sessionCalls,
    isVolatile: isVolatile(nodes, [value]),
    readsSnapshot: [...context.routines].some(({ sql }) => sql!.routine!.volatility === 'stable'),
    evaluate(params, clock, evaluation) {
      const given: readonly Value[] = hasParameterArray ? [params] : params;
      const row = given.concat([clock], constants);
      return steps.length === 0 ? finish(row, evaluation) : perform(stepwise(row, evaluation));
    },
  };
}

/** The context of one direct evaluation. It cannot pause, so all its calls together have a budget. */
export class CodeContext implements EvaluationContext {
  readonly namespace = '';
  readonly canPause = false;
  replayLog: undefined;
  readonly session: SqlContext;
  #units = 0;

  constructor(session: SqlContext) {
    this.session = session;
  }

  get nowMs(): number {
    return this.session.nowMs;
  }

  get listIndexes(): EvaluationContext['listIndexes'] {
    return new QueryLocalCache(this);
  }

  get invariants(): EvaluationContext['invariants'] {
    return new QueryLocalCache(this);
  }

  random(): number {
    return this.session.random();
  }

  randomBytes(length: number): Uint8Array {
    return this.session.randomBytes(length);
  }

  warn(): void {}

  release(): void {}

  nextTimeSlice(): void {}

  charge(bytes: number): void {
    this.session.charge(bytes);
  }

  work(units: number): boolean {
    // A routine reports half of the units that it spends.
    mustFitBudget((this.#units += 2 * units));
    return false;
  }
}
