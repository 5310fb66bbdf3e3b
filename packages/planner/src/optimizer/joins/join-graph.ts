import { isMovable, hasArguments } from '@themisdb/expression';
import { asAccess } from '../../plan/attribute-access.ts';
import { binary } from '../../plan/build.ts';
import type { Expression } from '../../plan/expression.ts';
import type { FilterNode, Pipeline, PlanNode } from '../../plan/node.ts';
import { printOf } from '../../plan/show.ts';
import { eachNode } from '../../plan/strategy.ts';
import {
  definitionsOf,
  expressionsOf,
  isUncorrelated,
  variablesOf,
  variablesOfNode,
} from '../../plan/variables.ts';
import { mayChangeSettings, readsSettings } from '../../plan/settings.ts';
import type { RuleContext } from '../rule.ts';

/** A set of steps, with a bit for each. */
export type StepSet = bigint;

/** A node other than a filter. */
export interface Step {
  readonly node: PlanNode;
  readonly bit: StepSet;
  /** The steps that must precede it. */
  readonly needs: StepSet;
  /** The filters that need this step, and its attributes that occur in equalities. */
  readonly filters: Filter[];
  readonly members: Member[];
}

interface Filter {
  readonly node: FilterNode;
  readonly needs: StepSet;
  /** One side of an equality that is part of an equivalence class. */
  readonly member: Member | undefined;
}

/** A member of an equivalence class: an attribute of a step, or a value that is the same for the whole join. */
interface Member {
  readonly expression: Expression;
  readonly needs: StepSet;
  equals: Member[];
}

/** The filters to evaluate after a step. */
export interface ReadyFilters {
  readonly nodes: readonly FilterNode[];
  /** Their conditions, without the equalities that follow from others, and so reject no further rows. */
  readonly independent: readonly Expression[];
}

/**
 * Consecutive nodes that work row by row, and the constraints on their order. The order of a collection's entities is
 * not defined, so neither is that of their joins. Loops over arrays and nodes with side effects keep their places.
 */
export class JoinGraph {
  readonly steps: Step[] = [];
  /** The filters that need no step. */
  readonly first: FilterNode[] = [];
  readonly nodes: Pipeline;
  readonly #context: RuleContext;
  readonly #byVariable = new Map<string, Step>();
  readonly #members = new Map<string, Member>();
  readonly #derived = new Map<string, FilterNode>();

  constructor(nodes: Pipeline, context: RuleContext) {
    this.nodes = nodes;
    this.#context = context;
    let [all, fixed] = [0n, 0n];
    let hasEffects = false;
    for (const node of nodes) {
      // An uncorrelated derived table runs once wherever it stands, so it may lock rows or draw random numbers.
      // But it must not change a setting that another node reads.
      const isPure =
        node.type === 'derived' && isUncorrelated(node)
          ? !eachNode([node]).some(isWrite) &&
            !(mayChangeSettings(node) && readsSettings(nodes.filter((other) => other !== node)))
          : hasNoEffects(node);
      hasEffects ||= !isPure && node.type !== 'filter';
      if (node.type === 'filter') {
        if (!isPure || !context.isOn('move-filters-up')) fixed = all;
        this.#addFilter(node, fixed, isPure && !hasEffects);
        continue;
      }
      const isFree = isPure && isReorderable(node);
      const needs = isFree ? fixed | this.#needsOf(variablesOfNode(node)) : all;
      const step = { node, bit: all + 1n, needs, filters: [], members: [] };
      this.steps.push(step);
      for (const name of definitionsOf(node)) this.#byVariable.set(name, step);
      all |= step.bit;
      if (!isFree) fixed = all;
    }
  }

  /** The expression, followed by those that equal it in every row of the join. */
  equivalents(expression: Expression): Expression[] {
    return [
      expression,
      ...(this.#members.get(printOf(expression))?.equals ?? []).map((each) => each.expression),
    ];
  }

  /** Returns the filters for a step that follows `before`, with the equalities that follow by transitivity. */
  filtersOf(step: Step, before: StepSet): ReadyFilters {
    const missing = ~(before | step.bit);
    const ready = step.filters.filter(({ needs }) => (needs & missing) === 0n);
    // A join key, such as a cast, can fail for the rows that the table's own conditions reject.
    const nodes = ready
      .map(({ node }) => node)
      .sort((a, b) => Number(this.#testsJoinKey(a)) - Number(this.#testsJoinKey(b)));
    const redundant = new Set<FilterNode>();
    const estimated: Expression[] = [];
    for (const member of step.members) {
      const known = member.equals.filter(({ needs }) => (needs & ~before) === 0n);
      if (known.length === 0 || member.equals.length < 3) continue;
      const constant = known.find(({ needs }) => needs === 0n);
      const derived = this.#equality(member, constant ?? known[0]!);
      const written = ready.filter((filter) => filter.member?.equals === member.equals);
      if (written.length === 0) redundant.add(nodes[nodes.push(derived) - 1]!);
      for (const { node } of written) redundant.add(node);
      estimated.push((constant === undefined ? (written[0]?.node ?? derived) : derived).condition);
    }
    const rest = nodes.filter((node) => !redundant.has(node)).map(({ condition }) => condition);
    return { nodes, independent: [...estimated, ...rest] };
  }

  /** The steps and filters that remain after these steps. */
  nodesAfter(placed: StepSet): Pipeline {
    const steps = this.steps.filter(({ bit }) => (bit & placed) === 0n);
    return [
      ...new Set(
        steps.flatMap(({ node, filters }) => [node, ...filters.map((filter) => filter.node)]),
      ),
    ];
  }

  /** Whether a filter only excludes the nulls of a computed operand of another comparison. */
  #testsJoinKey({ condition: test }: FilterNode): boolean {
    if (
      test.type !== 'Binary' ||
      test.operator !== '!=' ||
      test.right.type !== 'Null' ||
      !hasArguments(test.left)
    )
      return false;
    const key = printOf(test.left);
    return this.nodes.some(
      (node) =>
        node.type === 'filter' &&
        node.condition.type === 'Binary' &&
        variablesOf(node.condition).size > variablesOf(test).size &&
        [node.condition.left, node.condition.right].some((each) => printOf(each) === key),
    );
  }

  #addFilter(node: FilterNode, fixed: StepSet, mayDerive: boolean): void {
    const needs = fixed | this.#needsOf(variablesOf(node.condition));
    if (needs === 0n) return void this.first.push(node);
    const filter = {
      node,
      needs,
      member: mayDerive ? this.#addEquality(node.condition) : undefined,
    };
    for (const step of this.steps) if ((needs & step.bit) !== 0n) step.filters.push(filter);
  }

  #addEquality(condition: Expression): Member | undefined {
    if (condition.type !== 'Binary' || condition.operator !== '==') return undefined;
    const [a, b] = [this.#memberOf(condition.left), this.#memberOf(condition.right)];
    if (a === undefined || b === undefined || a.needs === b.needs) return undefined;
    if (a.equals !== b.equals) for (const each of b.equals) (each.equals = a.equals).push(each);
    return a;
  }

  #memberOf(expression: Expression): Member | undefined {
    const needs = this.#needsOf(variablesOf(expression));
    const isElement = expression.type === 'Index' && expression.index.type === 'Number';
    const step = this.#byVariable.get(
      asAccess(isElement ? expression.object : expression)?.variable ?? '',
    );
    if (needs !== 0n && (step === undefined || !isLoop(step.node))) return undefined;
    // Equal constants stay separate members, because `a == 1 && b == 1` is no reason to join a and b.
    let member = step && this.#members.get(printOf(expression));
    if (member !== undefined) return member;
    member = { expression, needs, equals: [] };
    member.equals.push(member);
    step?.members.push(member);
    if (step !== undefined) this.#members.set(printOf(expression), member);
    return member;
  }

  #equality({ expression: left }: Member, { expression: right }: Member): FilterNode {
    const key = `${printOf(left)} == ${printOf(right)}`;
    if (!this.#derived.has(key))
      this.#derived.set(key, {
        type: 'filter',
        id: this.#context.id(),
        condition: binary('==', left, right),
      });
    return this.#derived.get(key)!;
  }

  #needsOf(variables: ReadonlySet<string>): StepSet {
    return [...variables].reduce((all, name) => all | (this.#byVariable.get(name)?.bit ?? 0n), 0n);
  }
}

export function isLoop({ type }: PlanNode): boolean {
  return type === 'scan' || type === 'derived';
}

/** Whether a node handles each input row separately, and keeps their order. */
export function isRowByRow({ type }: PlanNode): boolean {
  return !['sort', 'limit', 'collect', 'window', 'analytic', 'modify', 'upsert', 'return'].includes(
    type,
  );
}

export function hasNoEffects(node: PlanNode): boolean {
  return eachNode([node]).every((each) => !isWrite(each) && expressionsOf(each).every(isMovable));
}

function isWrite({ type }: PlanNode): boolean {
  return type === 'modify' || type === 'upsert';
}

function isReorderable(node: PlanNode): boolean {
  if (node.type === 'scan') return node.access.type === 'full' && node.hint === undefined;
  return ['derived', 'function-scan', 'join', 'let', 'subquery'].includes(node.type);
}
