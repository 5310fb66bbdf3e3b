import type * as Graphql from '@themisdb/graphql';
import type { MetricsRegistry } from '../telemetry/metrics-registry.ts';

type Loaded = typeof Graphql & { readonly engine: Graphql.GraphqlEngine };

/** Loads GraphQL on first use, and counts its operations. */
export class LazyGraphql {
  readonly #operations: ReturnType<MetricsRegistry['counter']>;
  #loading: Promise<Loaded> | undefined;

  constructor(registry: MetricsRegistry) {
    this.#operations = registry.counter(
      'themis_graphql_operations_total',
      'GraphQL operations, by type and outcome.',
      ['type', 'outcome'],
    );
  }

  load(): Promise<Loaded> {
    return (this.#loading ??= import('@themisdb/graphql').then((all) => ({
      ...all,
      engine: new all.GraphqlEngine(),
    })));
  }

  count(type: Graphql.OperationType | 'unknown', outcome: 'ok' | 'error'): void {
    this.#operations.series(type, outcome).value++;
  }
}
