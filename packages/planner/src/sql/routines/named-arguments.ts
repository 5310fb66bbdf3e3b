/** Named notation in calls, such as `make_interval(days => 3)`. */
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import { nodeAs } from '../tree.ts';

/** The names of the parameters. A default follows `=` if a call can skip the parameter and name a later one. */
const parametersByFunction = new Map(
  Object.entries({
    make_interval: 'years=0 months=0 weeks=0 days=0 hours=0 mins=0 secs',
    make_date: 'year month day',
    make_time: 'hour min sec',
    make_timestamp: 'year month mday hour min sec',
    make_timestamptz: 'year month mday hour min sec timezone',
    jsonb_set: 'jsonb_in path replacement create_if_missing',
    jsonb_set_lax: 'jsonb_in path replacement create_if_missing=true null_value_treatment',
    jsonb_insert: 'jsonb_in path replacement insert_after',
    ...Object.fromEntries(
      ['exists', 'match', 'query', 'query_array', 'query_first'].flatMap((name) =>
        ['', '_tz'].map((suffix) => [`jsonb_path_${name}${suffix}`, 'target path vars={} silent']),
      ),
    ),
    parse_ident: 'str strict',
    time_bucket_gapfill: 'bucket_width ts start finish',
    'time_bucket_gapfill with a time zone': 'bucket_width ts timezone start finish',
  }),
);

export function inPositionalOrder(
  name: string,
  args: readonly pg.Node[],
  location: number | undefined,
): readonly pg.Node[] {
  const count = args.findIndex((node) => 'NamedArgExpr' in node);
  if (count < 0) return args;
  const parameters = parametersByFunction
    .get(name)
    ?.split(' ')
    .map((each) => each.split('='));
  if (parameters === undefined)
    throw unsupported(
      `named notation in a call of ${name}`,
      'Pass the arguments by position.',
      location,
    );
  const mismatch = (): Error =>
    sqlError('42883', `function ${name} has no parameters that match these names`, { location });
  const ordered: (pg.Node | undefined)[] = args.slice(0, count);
  for (const node of args.slice(count)) {
    const named = nodeAs(node, 'NamedArgExpr');
    if (named === undefined)
      throw sqlError('42601', 'positional argument cannot follow named argument', { location });
    const position = parameters.findIndex(([each]) => each === named.name);
    if (position < count) throw mismatch();
    if (ordered[position] !== undefined)
      throw sqlError('42601', `argument name "${named.name}" used more than once`, { location });
    ordered[position] = named.arg;
  }
  return Array.from(ordered, (node, i) => {
    const sval = parameters[i]![1];
    if (node === undefined && sval === undefined) throw mismatch();
    return node ?? { A_Const: { sval: { sval: sval! } } };
  });
}
