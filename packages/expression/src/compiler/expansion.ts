import { isArray, thresholds, type Value, type Steps } from '@themisdb/base';
import {
  type ArrayTest,
  type Expansion,
  type Expression,
  type InlineLimit,
  hasArguments,
} from '../tree/expression.ts';
import { dynamicCode, type Code, type Compiler } from './code.ts';
import type { Evaluate, EvaluationContext, Row } from '../runtime/contract.ts';
import { toInteger, truthy } from '../runtime/convert.ts';
import { flatten } from '../runtime/flatten.ts';
import { compileQuantifier } from './quantifier.ts';
import { resume, settle } from '../runtime/steps.ts';
import { numberedBytes, valueBytes } from '../runtime/value-bytes.ts';
import { hasPart } from '../tree/map-node.ts';

/** Compiles the array expansion `[*]`, with its inline FILTER, LIMIT and RETURN. */
export function compileExpansion(node: Expansion, compiler: Compiler): Code {
  const source = elements(node.source, node.levels, compiler);
  const current = compiler.scope.allocate();
  const item = compiler.scope.allocate();
  const inline = compiler.withVariable('CURRENT', current);
  const filter = node.filter && inline.compile(node.filter).run;
  const projection = node.projection && compileProjection(node.projection, inline);
  const limit = node.limit && compileLimit(node.limit, compiler);
  const body =
    node.body.type === 'ExpansionItem' ? undefined : compiler.withItem(item).compile(node.body).run;
  if (!filter && !projection && !limit && !body) return dynamicCode(source);
  const parts: ElementParts = { current, item, filter, projection, body };
  return dynamicCode((row, context) => {
    const values = source(row, context);
    const bounds = limit === undefined ? unlimited : limit(row, context);
    if (bounds.count <= 0 || bounds.offset < 0) return [];
    const taking: Taking = { ...parts, values, count: bounds.count, row, context };
    // Short arrays take a fast path, which is left if the time slice ends. When a paused expression is
    // evaluated again, the slow path is always used, because that evaluation must not depend on timing
    // (see `runtime/steps.ts`).
    if (values.length <= thresholds.unpausedLengthMax && context.replayLog === undefined) {
      const progress: Progress = { at: 0, skip: bounds.offset, out: [] };
      if (takeElements(taking, progress)) return progress.out;
    }
    return settle(expand(taking, bounds.offset), context);
  });
}

/**
 * Charges memory for projected values. Functions only charge large results, but an expansion may retain millions of
 * small ones.
 */
function compileProjection(node: Expression, compiler: Compiler): Evaluate {
  const { run, constant } = compiler.compile(node);
  if (constant !== undefined || !hasPart(node, hasArguments)) return run;
  return (row, context) => {
    const value = run(row, context);
    context.charge(smallBytes(value, 2, context));
    return value;
  };
}

/** Estimates the size of a value's top levels, excluding long strings and arrays. */
function smallBytes(value: Value, levels: number, context: EvaluationContext): number {
  if (typeof value === 'string' && value.length > 1024) return 0;
  if (typeof value !== 'object' || value === null) return valueBytes(value);
  if (levels === 0 || (isArray(value) && value.length > 128)) return 0;
  const items = isArray(value) ? value : Object.values(value);
  context.work(items.length);
  const own = 56 + (isArray(value) ? 0 : numberedBytes(Object.keys(value)));
  return items.reduce<number>((sum, item) => sum + 8 + smallBytes(item, levels - 1, context), own);
}

interface ElementParts {
  /** Register of CURRENT. */
  readonly current: number;
  /** The register of the item that the body refers to. */
  readonly item: number;
  readonly filter: Evaluate | undefined;
  readonly projection: Evaluate | undefined;
  readonly body: Evaluate | undefined;
}

interface Bounds {
  readonly offset: number;
  readonly count: number;
}

interface Taking extends ElementParts {
  readonly values: readonly Value[];
  /** The LIMIT count. */
  readonly count: number;
  readonly row: Row;
  readonly context: EvaluationContext;
}

interface Progress {
  /** The index of the next element. */
  at: number;
  /** The remaining LIMIT offset. */
  skip: number;
  readonly out: Value[];
}

function* expand(taking: Taking, offset: number): Steps {
  const { context } = taking;
  const progress: Progress = { at: 0, skip: offset, out: [] };
  for (let isDone = false; !isDone;) {
    const { length } = progress.out;
    try {
      isDone = takeElements(taking, progress);
      if (!isDone) yield;
    } catch (error) {
      yield* resume(error, () => takeElement(taking, progress), context);
    }
    context.charge((progress.out.length - length) * 8);
  }
  return progress.out;
}

/** Processes elements until the time slice ends. Returns true when all are done. */
function takeElements(taking: Taking, progress: Progress): boolean {
  const { values, count, context } = taking;
  while (progress.at < values.length && progress.out.length < count) {
    takeElement(taking, progress);
    if (context.work(2)) return false;
  }
  return true;
}

/**
 * Processes one array element. It changes `progress` only after its last expression has been evaluated,
 * so it can safely be run again if an expression pauses.
 */
function takeElement(taking: Taking, progress: Progress): void {
  const { current, filter, row, context } = taking;
  row[current] = taking.values[progress.at]!;
  if (filter === undefined || truthy(filter(row, context))) {
    if (progress.skip <= 0) progress.out.push(valueOfElement(taking, row, context));
    progress.skip--;
  }
  progress.at++;
}

function valueOfElement(parts: ElementParts, row: Row, context: EvaluationContext): Value {
  const { current, item, projection, body } = parts;
  const taken = projection === undefined ? row[current]! : projection(row, context);
  if (body === undefined) return taken;
  row[item] = taken;
  return body(row, context);
}

const unlimited: Bounds = { offset: 0, count: Infinity };

function compileLimit(
  node: InlineLimit,
  compiler: Compiler,
): (row: Row, context: EvaluationContext) => Bounds {
  const offset = node.offset && compiler.compile(node.offset).run;
  const count = compiler.compile(node.count).run;
  return (row, context) => ({
    offset: offset === undefined ? 0 : toInteger(offset(row, context)),
    count: toInteger(count(row, context)),
  });
}

type Elements = (row: Row, context: EvaluationContext) => readonly Value[];

/** The elements of an array, flattened by `levels - 1`. Other values have no elements. */
function elements(node: Expression, levels: number, compiler: Compiler): Elements {
  const source = compiler.compile(node).run;
  return (row, context) => {
    const value = source(row, context);
    if (!isArray(value)) return [];
    return levels === 1 ? value : flatten(value, levels - 1, context);
  };
}

/** Compiles `array[? quantifier FILTER condition]`, which is false if the operand is not an array. */
export function compileArrayTest(node: ArrayTest, compiler: Compiler): Code {
  const source = compiler.compile(node.source).run;
  const current = compiler.scope.allocate();
  const filter = node.filter && compiler.withVariable('CURRENT', current).compile(node.filter).run;
  const quantified = compileQuantifier(node.quantifier, compiler);
  return dynamicCode((row, context) => {
    const value = source(row, context);
    if (!isArray(value)) return false;
    const values = node.levels === 1 ? value : flatten(value, node.levels - 1, context);
    const needed = quantified(row, context, values.length);
    const test = (element: Value): boolean => {
      if (filter === undefined) return true;
      row[current] = element;
      return truthy(filter(row, context));
    };
    return needed.decide(values, test, context);
  });
}
