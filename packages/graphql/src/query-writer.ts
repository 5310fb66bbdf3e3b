import { GraphQLError } from 'graphql';
import { makeObject, type MutableObject, type Value } from '@themisdb/base';
import { overLimit } from './errors.ts';
import type { TableField } from './model.ts';
import type { Arguments } from './selection.ts';
import {
  attributeOf,
  comparison,
  fieldOf,
  references,
  subjectOf,
  type Subject,
} from './subject.ts';

const termsMax = 2000;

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
  loop({ kind, table, link }: TableField, row: string, parent: string): string {
    const { info } = table;
    if (link !== undefined && 'edges' in link)
      return `FOR ${row} IN 1..1 ${link.direction} ${parent}._id \`${link.edges}\` OPTIONS { vertexCollections: ["${info.name}"] } FILTER ${row} != null`;
    const filters = (link?.pairs ?? []).map(([own, other]) => {
      const outer = subjectOf(parent, link!.from, own);
      const inner = subjectOf(row, table, other);
      return ` FILTER ${kind === 'one' ? references(outer, inner) : references(inner, outer)}`;
    });
    return `FOR ${row} IN \`${info.name}\`${filters.join('')}`;
  }

  filter(field: TableField, row: string, where: unknown): string {
    return where === undefined || where === null
      ? ''
      : ` FILTER ${this.#condition(field, row, where as Arguments, true)}`;
  }

  /** The test that a condition is true, or that it is false. In three-valued logic, it can be neither. */
  #condition(field: TableField, row: string, where: Arguments, truth: boolean): string {
    const { table } = field;
    const inner = (each: Arguments): string => this.#condition(field, row, each, truth);
    return this.#all(where, truth, (name, given) => {
      if (table.columns.has(name))
        return this.#comparison(fieldOf(row, table, name), given as Arguments, truth);
      if (name === '_and') return joined((given as Arguments[]).map(inner), truth);
      if (name === '_or') return joined((given as Arguments[]).map(inner), !truth);
      if (name === '_not') return this.#condition(field, row, given as Arguments, !truth);
      if (name === '_at')
        return joined(
          (given as Arguments[]).map(({ path, ...rest }) =>
            this.#comparison({ value: this.pathOf(row, { path }) }, rest, truth),
          ),
          truth,
        );
      const relation = table.relations.get(name)!;
      const other = this.variable();
      return `LENGTH(${this.loop(relation, other, row)}${this.filter(relation, other, given)} RETURN 1) ${truth ? '>' : '=='} 0`;
    });
  }

  #comparison(subject: Subject, operators: Arguments, truth: boolean): string {
    // JSON omits an undefined operand, which must not make a mutation match all rows.
    if (Object.keys(operators).length === 0)
      throw new GraphQLError('A comparison has no operator.');
    return this.#all(operators, truth, (name, given) =>
      comparison(this, subject, name, given as Value, truth),
    );
  }

  #all(object: Arguments, truth: boolean, write: (name: string, given: unknown) => string): string {
    const entries = Object.entries(object);
    this.spend(entries.length || 1);
    const terms = entries.map(([name, given]) => {
      if (given === null)
        throw new GraphQLError(`The condition "${name}" is null. Omit it, or use _is_null.`);
      return write(name, given);
    });
    return joined(terms, truth);
  }
}

function joined(terms: readonly string[], needsAll: boolean): string {
  return terms.length === 0 ? String(needsAll) : `(${terms.join(needsAll ? ' AND ' : ' OR ')})`;
}
