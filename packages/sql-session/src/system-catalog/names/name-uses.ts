// The objects that a definition names: in its stored texts, its column types, its signature and its triggers.
import { isInput } from '@themisdb/planner';
import type { SqlName, SqlRoutine } from '@themisdb/catalog';
import {
  inExpression,
  respelled,
  storedName,
  withTexts,
  type Definition,
  type Parse,
  type QualifiedName,
  type Reference,
} from './stored-text.ts';

export type NameUse = Pick<Reference, 'kind' | 'schema' | 'name' | 'argumentCount'>;

export function takes({ parameters }: SqlRoutine, argumentCount: number): boolean {
  const inputs = parameters.filter(isInput);
  return (
    argumentCount >= inputs.filter((each) => each.default === undefined).length &&
    (argumentCount <= inputs.length || inputs.at(-1)?.mode === 'variadic')
  );
}

/**
 * Replaces the names for which `rename` returns a new one.
 * @param word Only the texts that contain it are parsed.
 */
export function withNames(
  definition: Definition,
  parse: Parse,
  rename: (use: NameUse) => QualifiedName | undefined,
  word: string = '',
): Definition {
  const part = word.toLowerCase().split(/["'\\]/)[0]!;
  const statement = (text: string): string =>
    text.toLowerCase().includes(part)
      ? respelled(text, parse, (use) => {
          const to = rename(use);
          return to && storedName(to);
        })
      : text;
  const expression = (text: string | undefined): string | undefined =>
    text && inExpression(text, statement);
  const type = <Name extends SqlName>(old: Name): Name => ({
    ...old,
    ...rename({ kind: 'type', schema: old.schema, name: old.name }),
  });
  const called = (old: SqlName, argumentCount: number): SqlName =>
    rename({ kind: 'function', ...old, argumentCount }) ?? old;
  const { columns, sql } = withTexts(definition, statement);
  const { routine, triggers } = sql ?? {};
  return {
    columns: columns?.map((column) => {
      const { composite: old, domain, enum: labels } = column.sql ?? {};
      // `changeType` replaces the copies of an enum.
      if (labels !== undefined) type(labels);
      if ((old ?? domain) === undefined) return column;
      const composite = old && type(old);
      const name =
        composite && (column.sql!.type === old.name ? composite.name : `_${composite.name}`);
      return {
        ...column,
        sql: {
          ...column.sql,
          type: name ?? column.sql!.type,
          composite,
          domain: domain && type(domain),
        },
      };
    }),
    sql: sql && {
      ...sql,
      triggers: triggers?.map((each) => ({
        ...each,
        function: called(each.function, 0),
        condition: expression(each.condition),
      })),
      routine: routine && {
        ...routine,
        result: type(routine.result),
        statements: routine.statements?.map(statement),
        parameters: routine.parameters.map((each) => ({
          ...each,
          type: type(each.type),
          default: expression(each.default),
        })),
        aggregate: routine.aggregate && {
          ...routine.aggregate,
          state: type(routine.aggregate.state),
          step: called(routine.aggregate.step, routine.parameters.length + 1),
          final: routine.aggregate.final && called(routine.aggregate.final, 1),
        },
      },
    },
  };
}

export function namesUsedBy(definition: Definition, parse: Parse, word?: string): NameUse[] {
  const uses: NameUse[] = [];
  withNames(definition, parse, (use) => void uses.push(use), word);
  return uses;
}
