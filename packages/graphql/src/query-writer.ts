import { GraphQLError } from 'graphql';
import { makeObject, type MutableObject, type Value } from '@themisdb/base';
import { overLimit } from './errors.ts';
import type { Column, TableField } from './model.ts';
import type { Arguments } from './selection.ts';

const termsMax = 2000;

const comparisons: Readonly<Record<string, string>> = {
  _eq: '==',
  _neq: '!=',
  _gt: '>',
  _gte: '>=',
  _lt: '<',
  _lte: '<=',
  _in: 'IN',
  _nin: 'NOT IN',
};

export function attributeOf(row: string, ...steps: readonly string[]): string {
  return (
    row +
    steps
      .map((step) => (/^\w+$/.test(step) ? `.\`${step}\`` : `[${JSON.stringify(step)}]`))
      .join('')
  );
}

/** The expression by which a column is compared and sorted. */
export function comparableOf(row: string, { attribute, isDecimalText }: Column): string {
  return isDecimalText === true
    ? `TO_DECIMAL(${attributeOf(row, attribute)})`
    : attributeOf(row, attribute);
}

/** Writes the loops and conditions of one AQL query. All values become bind parameters, so that plans are reused. */
export class QueryWriter {
  readonly params: MutableObject = makeObject();
  readonly #request: { terms: number };
  #names = 0;

  /** @param request Counts the terms of all its queries, which a variable can multiply. */
  constructor(request: { terms: number }) {
    this.#request = request;
  }

  spend(terms: number): void {
    if ((this.#request.terms += terms) > termsMax)
      throw overLimit('conditions, sort keys and path steps', termsMax);
  }

  /** No collection can have this name, so the variable hides none. */
  variable(): string {
    return `\`row ${this.#names++}\``;
  }

  bind(value: unknown): string {
    const name = `p${this.#names++}`;
    this.params[name] = value as Value;
    return `@${name}`;
  }

  /** The attribute of a document at the argument `path`. */
  pathOf(row: string, args: Arguments): string {
    const steps = (args['path'] ?? []) as string[];
    this.spend(steps.reduce((terms, step) => terms + 1 + step.length / 100, 0));
    return attributeOf(row, ...steps);
  }

  /** Loops over the rows of a root field, or over those that belong to `parent`. */
  loop({ table: { info }, link }: TableField, row: string, parent: string): string {
    if (link !== undefined && 'edges' in link)
      return `FOR ${row} IN 1..1 ${link.direction} ${parent}._id \`${link.edges}\` OPTIONS { vertexCollections: ["${info.name}"] } FILTER ${row} != null`;
    const filters = (link?.pairs ?? []).map(
      ([own, other]) =>
        ` FILTER ${attributeOf(parent, own)} != null AND ${attributeOf(row, other)} == ${attributeOf(parent, own)}`,
    );
    return `FOR ${row} IN \`${info.name}\`${filters.join('')}`;
  }

  filter(field: TableField, row: string, where: unknown): string {
    return where === undefined || where === null
      ? ''
      : ` FILTER ${this.#condition(field, row, where as Arguments)}`;
  }

  #condition(field: TableField, row: string, where: Arguments): string {
    const { columns, relations } = field.table;
    const inner = (each: Arguments): string => this.#condition(field, row, each);
    return this.#all(where, (name, given) => {
      const column = columns.get(name);
      if (column !== undefined)
        return this.#comparison(comparableOf(row, column), given as Arguments);
      if (name === '_and') return joined((given as Arguments[]).map(inner), 'AND');
      if (name === '_or') return joined((given as Arguments[]).map(inner), 'OR');
      if (name === '_not') return `NOT ${inner(given as Arguments)}`;
      if (name === '_at')
        return joined(
          (given as Arguments[]).map(({ path, ...rest }) =>
            this.#comparison(this.pathOf(row, { path }), rest),
          ),
          'AND',
        );
      const [relation, other] = [relations.get(name)!, this.variable()];
      return `LENGTH(${this.loop(relation, other, row)}${this.filter(relation, other, given)} RETURN 1) > 0`;
    });
  }

  #comparison(value: string, operators: Arguments): string {
    // JSON omits an undefined operand, which must not make a mutation match all rows.
    if (Object.keys(operators).length === 0)
      throw new GraphQLError('A comparison has no operator.');
    return this.#all(operators, (name, given) => {
      if (name === '_is_null') return `${value} ${given === true ? '==' : '!='} null`;
      const operand = this.bind(given);
      if (name === '_has') return `${operand} IN ${value}`;
      const test = name.endsWith('like')
        ? `LIKE(${value}, ${operand}, ${name === '_ilike'})`
        : `${value} ${comparisons[name]!} ${operand}`;
      // In AQL, null is an ordinary value, which is less than all others.
      return /^_(eq|gte?|in)$/.test(name) ? test : `${test} AND ${value} != null`;
    });
  }

  #all(object: Arguments, write: (name: string, given: unknown) => string): string {
    const entries = Object.entries(object);
    this.spend(entries.length || 1);
    const terms = entries.map(([name, given]) => {
      if (given === null)
        throw new GraphQLError(`The condition "${name}" is null. Omit it, or use _is_null.`);
      return write(name, given);
    });
    return joined(terms, 'AND');
  }
}

function joined(terms: readonly string[], operator: 'AND' | 'OR'): string {
  return terms.length === 0 ? String(operator === 'AND') : `(${terms.join(` ${operator} `)})`;
}
