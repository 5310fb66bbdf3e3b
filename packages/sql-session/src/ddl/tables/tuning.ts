import { sqlTree } from '@themisdb/planner';
import { sqlColumnType } from '@themisdb/models';
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import type { ColumnSpec, SqlTuning } from '@themisdb/catalog';
import { checkedOptions, modelOptions, optionsAfter, type OptionOwner } from './options.ts';
import { optionsOf } from '../ddl-context.ts';

// The commands that change `SqlTuning`.

const { itemsOf, nodeAs } = sqlTree;

/** Returns the change that a command makes to the tuning of a whole relation, if it is such a command. */
export function tuningAfter(
  before: SqlTuning | undefined,
  { subtype, def }: pg.AlterTableCmd,
  owner: OptionOwner,
): SqlTuning | undefined {
  if (/^AT_Set(Un)?Logged$/.test(subtype!))
    return { ...before, isUnlogged: subtype === 'AT_SetUnLogged' };
  if (
    !(owner === 'column' ? /^AT_(Set|Reset)Options$/ : /^AT_(Set|Reset)RelOptions$/).test(subtype!)
  )
    return undefined;
  const isReset = subtype!.includes('Reset');
  const given = isReset ? optionsOf(itemsOf(def)) : checkedOptions(itemsOf(def), owner);
  const fixed = [...modelOptions, 'global', 'check_option'].find((name) => given.has(name));
  if (fixed !== undefined)
    throw unsupported(
      `changing the parameter ${fixed}`,
      'Create a new object, and copy the rows with INSERT … SELECT.',
    );
  return { ...before, options: optionsAfter(before?.options, itemsOf(def), isReset) };
}

export function columnTuningAfter(column: ColumnSpec, command: pg.AlterTableCmd): SqlTuning {
  const { subtype, def } = command;
  const before = column.sql?.tuning;
  if (subtype === 'AT_SetStatistics') {
    const target = def === undefined ? -1 : (nodeAs(def, 'Integer')!.ival ?? 0);
    if (target < -1) throw sqlError('22023', `statistics target ${target} is too low`);
    return { ...before, statistics: Math.min(target, 10_000) };
  }
  if (subtype!.endsWith('Options')) return tuningAfter(before, command, 'column')!;
  const word = nodeAs(def, 'String')!.sval!;
  const [property, codes] =
    subtype === 'AT_SetStorage'
      ? ['storage', { plain: 'p', external: 'e', extended: 'x', main: 'm' }]
      : ['compression', { pglz: 'p', lz4: 'l', default: '' }];
  const code = new Map(Object.entries(codes)).get(word);
  if (code === undefined) throw sqlError('22023', `invalid ${property} type "${word}"`);
  const { length, displayName } = sqlColumnType(column).type;
  if (length !== -1 && word !== 'plain' && word !== 'default')
    throw sqlError(
      '0A000',
      `column data type ${displayName} does not support the ${property} ${word}`,
    );
  return { ...before, [property]: code };
}
