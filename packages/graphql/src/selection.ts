import {
  getArgumentValues,
  getDirectiveValues,
  getNamedType,
  GraphQLError,
  GraphQLIncludeDirective,
  GraphQLSkipDirective,
  isLeafType,
  Kind,
  SchemaMetaFieldDef,
  TypeMetaFieldDef,
  TypeNameMetaFieldDef,
  visit,
  type FieldNode,
  type GraphQLField,
  type GraphQLObjectType,
  type SelectionSetNode,
} from 'graphql';
import type { Document } from './document.ts';
import type { ValueBudget } from './value-budget.ts';

export type Arguments = Readonly<Record<string, unknown>>;

/** A requested field, with its fragments, directives and variables resolved. */
export interface Selected {
  readonly alias: string;
  readonly name: string;
  readonly field: GraphQLField<unknown, unknown>;
  readonly parentType: GraphQLObjectType;
  readonly isLeaf: boolean;
  readonly args: Arguments;
  readonly children: readonly Selected[];
}

interface Request {
  readonly document: Document;
  readonly variables: Arguments;
  /** Counts the arguments, which fragments and variables can multiply. */
  readonly values: ValueBudget;
}

const metaFields = new Map(
  [SchemaMetaFieldDef, TypeMetaFieldDef, TypeNameMetaFieldDef].map((field) => [field.name, field]),
);

/** Implements CollectFields of the specification. The schema has no abstract types, so every valid fragment applies. */
export function select(
  type: GraphQLObjectType,
  sets: readonly SelectionSetNode[],
  request: Request,
): Selected[] {
  const { document, variables, values } = request;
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
    const field = metaFields.get(name) ?? type.getFields()[name]!;
    mustHaveConditionVariables(first, variables);
    const args = first.arguments?.length ? getArgumentValues(field, first, variables) : {};
    for (const argument of field.args)
      if (argument.name in args) values.spend(args[argument.name], argument.type);
    const fieldType = getNamedType(field.type);
    const isLeaf = isLeafType(fieldType);
    const children = isLeaf
      ? []
      : select(
          fieldType as GraphQLObjectType,
          nodes.map((node) => node.selectionSet!),
          request,
        );
    selected.push({ alias, name, field, parentType: type, isLeaf, args, children });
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
