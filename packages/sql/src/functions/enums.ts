import { sqlError } from '../errors.ts';
import type { Library } from '../routines/definition.ts';

/** These functions use only the type of a null argument. */
const flags = { isStrict: false, volatility: 'stable' } as const;

export function defineEnums(library: Library): void {
  for (const [name, position] of [
    ['enum_first', 0],
    ['enum_last', -1],
  ] as const)
    library.generic(
      `${name}(anyenum) → anyenum`,
      ({ result }) =>
        () => {
          const label = result.enum!.labels.at(position);
          if (label !== undefined) return label;
          throw sqlError('55000', `enum ${result.displayName} contains no values`);
        },
      flags,
    );
  library.generic(
    'enum_range(anyenum) → anyarray',
    ({ result }) =>
      () =>
        result.element!.enum!.labels,
    flags,
  );
  library.generic<[string | null, string | null]>(
    'enum_range(anyenum, anyenum) → anyarray',
    ({ result }) => {
      const { labels } = result.element!.enum!;
      return ([first, last]) =>
        labels.slice(
          first === null ? 0 : labels.indexOf(first),
          last === null ? undefined : labels.indexOf(last) + 1,
        );
    },
    flags,
  );
}
