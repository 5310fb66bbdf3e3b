// Binds the query of a view into the plan of an AQL query. There is no session, so the time zone is UTC, the settings have
// their defaults, and the system tables and their functions do not exist.

import type { Value } from '@themisdb/base';
import { sqlColumnType } from '@themisdb/models';
import { enumType, utcContext, type SqlParser } from '@themisdb/sql';
import type { BindContext as AqlContext, BindInput } from '../aql/bind-context.ts';
import type { Expression } from '../plan/expression.ts';
import { bindView } from './bind-from.ts';
import { binders } from './bind.ts';
import { converted, resolved } from './coerce.ts';
import { BindContext, boundDefaults, type SqlSchema } from './context.ts';
import { scanPartitions } from './partitions.ts';
import { aqlCall, arrayOf, literal, objectOf, variable } from './typed.ts';
import { scanSnapshot } from './write-queries.ts';

class ViewContext extends BindContext {
  readonly #host: AqlContext;

  constructor(host: AqlContext, parser: SqlParser) {
    super(schemaOf(host.input, parser), binders, [], []);
    this.#host = host;
  }

  override id(): number {
    super.id();
    return this.#host.id();
  }

  override variable(hint: string = 'view'): string {
    return `${super.variable(hint)}v`;
  }

  override get clock(): Expression {
    return arrayOf([literal('UTC'), aqlCall('DATE_NOW')]);
  }

  override longLiteral(value: Value): Expression {
    return variable(this.#host.literal(value));
  }
}

function schemaOf({ catalog, namespace }: BindInput, parser: SqlParser): SqlSchema {
  return {
    namespace,
    catalog,
    searchPath: ['public'],
    temporarySchema: undefined,
    userType(name, schema = 'public') {
      const found = catalog
        .collections(namespace)
        .flatMap((each) => [each, ...(each.columns ?? [])].map(({ sql }) => sql?.enum))
        .find((each) => each?.name === name && each.schema === schema);
      return found && enumType(found);
    },
    hasRoutines: () => true,
    setting: (name) => boundDefaults[name],
    context: utcContext,
    functions: [],
    awaitedFunctions: new Set(),
    systemTable: () => undefined,
    oidOf: ({ id }) => id,
    parse: (text) => parser.parse(text)[0]!.tree,
  };
}

/** The columns have the form in which a table would store them. */
export function viewBinder(parser: SqlParser): BindInput['bindView'] {
  return (view, host, span) => {
    const context = new ViewContext(host, parser);
    if (view.sql!.partitioning !== undefined) {
      const row = context.variable();
      const loop = scanPartitions(row, view, undefined, context, scanSnapshot);
      for (const collection of [view, ...context.reads]) host.noteRead(collection, span);
      return [...loop, context.return(variable(row))];
    }
    const { nodes, outputs } = bindView(view, context);
    for (const collection of [view, ...context.reads]) host.noteRead(collection, span);
    const columns = outputs.map(({ name, value }, i) => {
      const { storeId, type } = sqlColumnType(view.columns![i]!);
      return [
        name,
        converted(storeId, resolved(value, context), type, context).expression,
      ] as const;
    });
    return [...nodes, context.return(objectOf(columns))];
  };
}
