import {
  getArgumentValues,
  getDirectiveValues,
  getNamedType,
  GraphQLError,
  GraphQLIncludeDirective,
  GraphQLSkipDirective,
  Kind,
  visit,
  type FieldNode,
  type GraphQLObjectType,
  type SelectionSetNode,
} from 'graphql';
import type { Document } from './document.ts';

export type Arguments = Readonly<Record<string, unknown>>;

/** A requested field, with its fragments, directives and variables resolved. */
export interface Selected {
  readonly alias: string;
  readonly name: string;
  readonly nodes: readonly FieldNode[];
  readonly args: Arguments;
  readonly children: readonly Selected[];
}

/** Implements CollectFields of the specification. The schema has no abstract types, so every valid fragment applies. */
export function select(
  type: GraphQLObjectType,
  sets: readonly SelectionSetNode[],
  document: Document,
  variables: Arguments,
): Selected[] {
  const byAlias = new Map<string, FieldNode[]>();
  const collect = ({ selections }: SelectionSetNode): void => {
    for (const node of selections) {
      if (getDirectiveValues(GraphQLSkipDirective, node, variables)?.['if'] === true) continue;
      if (getDirectiveValues(GraphQLIncludeDirective, node, variables)?.['if'] === false) continue;
      if (node.kind === Kind.FIELD) {
        const alias = (node.alias ?? node.name).value;
        if (byAlias.get(alias)?.push(node) === undefined) byAlias.set(alias, [node]);
      } else
        collect(
          (node.kind === Kind.INLINE_FRAGMENT ? node : document.fragments.get(node.name.value)!)
            .selectionSet,
        );
    }
  };
  sets.forEach(collect);
  const selected: Selected[] = [];
  for (const [alias, nodes] of byAlias) {
    const first = nodes[0]!;
    const name = first.name.value;
    const field = type.getFields()[name];
    mustHaveConditionVariables(first, variables);
    const args = field && first.arguments?.length ? getArgumentValues(field, first, variables) : {};
    const children =
      field && first.selectionSet
        ? select(
            getNamedType(field.type) as GraphQLObjectType,
            nodes.map((node) => node.selectionSet!),
            document,
            variables,
          )
        : [];
    selected.push({ alias, name, nodes, args, children });
  }
  return selected;
}

/**
 * Coercion omits an input field whose variable is absent, which would make a condition match more rows. A variable
 * for the whole argument `where` may be absent, because the schema requires that argument in mutations.
 */
function mustHaveConditionVariables(field: FieldNode, variables: Arguments): void {
  const where = field.arguments?.find(({ name }) => name.value === 'where')?.value;
  if (where === undefined || where.kind === Kind.VARIABLE) return;
  visit(where, {
    Variable(node) {
      if (Object.hasOwn(variables, node.name.value)) return;
      throw new GraphQLError(
        `The variable "$${node.name.value}" is part of a condition, but was not given. Give it a value, or remove the condition.`,
        { nodes: node },
      );
    },
  });
}
