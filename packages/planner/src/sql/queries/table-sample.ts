// TABLESAMPLE. Tables have no pages, so SYSTEM picks single rows, as BERNOULLI does.

import { sqlError, types, unsupported, type pg } from '@themisdb/sql';
import { callFunction } from '../expressions/bind-call.ts';
import { mustBe } from '../expressions/coerce.ts';
import { bind, type Relation, type Site } from '../context.ts';
import { namesOf } from '../tree.ts';
import { form, literal, typedForm, type Typed } from '../expressions/typed.ts';
import { columnWith } from '../collection-table.ts';

/** Keeps a sample of the rows of `relation`. The arguments are bound at `outer`, which does not see these rows. */
export function sampled(
  relation: Relation,
  { method, args = [], repeatable, location }: pg.RangeTableSample,
  outer: Omit<Site, 'nodes' | 'clause'>,
): Relation {
  const { context } = outer;
  const site: Site = { ...outer, nodes: [], clause: 'TABLESAMPLE' };
  const name = namesOf(method).at(-1)!;
  const [table] = relation.tables;
  if (table?.collection === undefined)
    throw unsupported(
      'TABLESAMPLE on anything but a table',
      'Filter the rows with WHERE random() < 0.1.',
      location,
    );
  if (name !== 'system' && name !== 'bernoulli')
    throw sqlError('42704', `tablesample method ${name} does not exist`, { location });
  if (args.length !== 1)
    throw sqlError('2202H', `tablesample method ${name} requires 1 argument, not ${args.length}`, {
      location,
    });
  const number = (node: pg.Node): Typed =>
    context.let(mustBe(types.float8, bind(node, site), site.clause, context), site.nodes!);
  const percentage = number(args[0]!);
  const key = columnWith(table, '_key')?.get();
  if (repeatable !== undefined && key === undefined)
    throw unsupported('REPEATABLE for a table without _key', 'Leave the clause out.', location);
  const draw =
    repeatable === undefined
      ? callFunction('random', [], site)
      : typedForm('repeatable draw', types.float8, [number(repeatable), key!]);
  // The key is an operand so that the condition is evaluated for each row.
  const operands = [percentage.expression, draw.expression, key?.expression ?? literal(null)];
  const nodes = [...site.nodes!, ...relation.nodes, context.filter(form('sampled', operands))];
  return { ...relation, nodes };
}
