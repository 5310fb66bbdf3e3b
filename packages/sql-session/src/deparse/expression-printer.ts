import {
  commonType,
  qualifiedName,
  resolveFunction,
  resolveOperator,
  routineKindOf,
  types,
  type pg,
  type SqlType,
} from '@themisdb/sql';
import { sqlTree, type SqlSchema, shownCollation, mustCollation } from '@themisdb/planner';

// Prints expressions in PostgreSQL's normal form, which schema tools compare as text: with explicit casts, typed
// literals, and parentheses around every operator.

const { itemsOf, namesOf, nodeAs, nodesAs } = sqlTree;

/** The facts about a bound statement, and about the session for which it is printed. */
export interface PrintContext {
  readonly schema: SqlSchema;
  /** Whether to leave out the parentheses that are not needed. */
  readonly isPretty: boolean;
  readonly resultTypes: readonly SqlType[];
  typeOf(node: pg.Node): (sqlTree.ModifiedType & { readonly declared?: unknown }) | undefined;
  /** The alias by which the column at a location is qualified. */
  tableOf(location: number | undefined): string | undefined;
  typeName(type: SqlType, typmod: number): string;
  /** @param overload For a function of a user, its qualifier in a stored text. */
  functionName(name: string, overload?: string): string;
  /** An operator of an extension is qualified if the search path does not find it. */
  operatorName(name: string, operands: readonly SqlType[]): string;
  relationName(range: pg.RangeVar): string;
}

/** Thrown for a construct that has no printer. The definition is then shown as it was written. */
export class Unprintable extends Error {}

/** `kind` is a symbol for an operator, and decides about parentheses in the pretty form. */
interface Printed {
  readonly text: string;
  readonly kind: string;
}

const atom = (text: string): Printed => ({ text, kind: 'atom' });
const precedence: Readonly<Record<string, number>> = { '+': 1, '-': 1, '*': 2, '/': 2, '%': 2 };

function needsParentheses(kind: string, parent: string, isFirst: boolean): boolean {
  if (kind === 'atom') return false;
  if (/^(AND|OR|NOT)$/.test(kind)) return parent !== 'OR' && (parent !== 'AND' || kind === 'OR');
  if (/^(AND|OR|NOT)$/.test(parent)) return kind === 'ANY' || kind === 'COLLATE';
  const [own, outer] = [precedence[kind], precedence[parent]];
  return own === undefined || outer === undefined || own < outer || (own === outer && !isFirst);
}

/** The types in which PostgreSQL takes the operands. Unlike ThemisDB, it has operators for mixed types of one family. */
function operandTypes(name: string, left: SqlType, right: SqlType): readonly SqlType[] {
  const isComparison = /^([<>]=?|=|<>)$/.test(name);
  const areBoth = (pattern: RegExp): boolean => pattern.test(left.name) && pattern.test(right.name);
  if (isComparison && (areBoth(/^(date|timestamp(tz)?)$/) || areBoth(/^(name|text)$/)))
    return [left, right];
  const isMixable = isComparison || /^[-+*/]$/.test(name);
  if (isMixable && areBoth(/^int\d$/)) return [left, right];
  return resolveOperator(name, left, right).parameterTypes.map((type, i) => {
    if (isMixable && type === types.float8 && [left, right][i] === types.float4)
      return types.float4;
    return type === types.varchar ? types.text : type;
  });
}

/** The bits of `WindowDef.frameOptions`. Each bound of a frame's end has the bit above that of its start. */
const frameBits = {
  isGiven: 0x1,
  hasEnd: 0x10,
  units: { RANGE: 0x2, ROWS: 0x4, GROUPS: 0x8 },
  bounds: {
    'UNBOUNDED PRECEDING': 0x20,
    'UNBOUNDED FOLLOWING': 0x80,
    'CURRENT ROW': 0x200,
    PRECEDING: 0x800,
    FOLLOWING: 0x2000,
  },
  exclusions: { 'EXCLUDE CURRENT ROW': 0x8000, 'EXCLUDE GROUP': 0x10000, 'EXCLUDE TIES': 0x20000 },
};

const trimmedSides: Readonly<Record<string, string>> = {
  btrim: 'BOTH',
  ltrim: 'LEADING',
  rtrim: 'TRAILING',
};

export abstract class ExpressionPrinter {
  protected readonly context: PrintContext;
  /** The indentation of the present clause. */
  protected level = 0;

  constructor(context: PrintContext) {
    this.context = context;
  }

  protected abstract subquery(node: pg.Node): string;

  /** Prints an expression. With a type, it includes the implicit cast to that type. */
  print(node: pg.Node, type?: SqlType): string {
    return this.#as(node, type).text;
  }

  protected newline(offset: number = 0): string {
    return `\n${' '.repeat(Math.max(0, this.level + offset))}`;
  }

  protected indented(by: number, print: () => string): string {
    this.level += by;
    const text = print();
    this.level -= by;
    return text;
  }

  protected typeOf(node: pg.Node): SqlType {
    const found = this.context.typeOf(node);
    if (found === undefined) throw new Unprintable();
    return found.type;
  }

  /** A key of ORDER BY, GROUP BY or PARTITION BY. */
  protected key(node: pg.Node): string {
    if ('A_Const' in node) throw new Unprintable();
    const isWrapped =
      !('ColumnRef' in node) && (this.context.isPretty || 'FuncCall' in node || 'TypeCast' in node);
    return isWrapped ? `(${this.print(node)})` : this.print(node);
  }

  protected order(
    items: readonly pg.Node[],
    keyOf = (node: pg.Node): string => this.key(node),
  ): string {
    return nodesAs(items, 'SortBy')
      .map(({ node, sortby_dir, sortby_nulls }) => {
        if (sortby_dir === 'SORTBY_USING') throw new Unprintable();
        const [direction, unusual] =
          sortby_dir === 'SORTBY_DESC' ? [' DESC', 'LAST'] : ['', 'FIRST'];
        return (
          keyOf(node!) + direction + (sortby_nulls!.endsWith(unusual) ? ` NULLS ${unusual}` : '')
        );
      })
      .join(', ');
  }

  #as(node: pg.Node, type: SqlType | undefined, typmod: number = -1): Printed {
    const { sval, isnull } = nodeAs(node, 'A_Const') ?? {};
    if (sval !== undefined || isnull === true)
      return atom(this.#literal(sval && (sval.sval ?? ''), type ?? types.text, typmod));
    const printed = this.#node(node);
    const isSame =
      type === undefined ||
      (this.typeOf(node) === type && (typmod < 0 || this.context.typeOf(node)!.typmod === typmod));
    return isSame ? printed : this.#cast(printed, type, typmod);
  }

  #cast({ text, kind }: Printed, type: SqlType, typmod: number = -1): Printed {
    if (type.category === 'P') throw new Unprintable();
    return atom(
      `${this.context.isPretty && kind === 'atom' ? text : `(${text})`}::${this.context.typeName(type, typmod)}`,
    );
  }

  #literal(given: string | undefined, type: SqlType, typmod: number = -1): string {
    const { context } = this.context.schema;
    const label = `::${this.context.typeName(type, typmod)}`;
    if (given === undefined) return `NULL${label}`;
    // The binder reads the literal of an array without its modifier.
    const text = type.output(type.input(given, context, type.element ? -1 : typmod), context);
    if (type === types.bool) return String(text === 't');
    if (
      (type === types.int4 && /^\d/.test(text)) ||
      (type === types.numeric && /^\d+\./.test(text))
    )
      return typmod < 0 ? text : text + label;
    return `'${text.replaceAll("'", "''")}'${type === types.unknown ? '' : label}`;
  }

  /** Joins words and operands. */
  #operation(kind: string, ...parts: readonly (string | Printed)[]): Printed {
    const { isPretty } = this.context;
    const text = parts
      .map((part, i) =>
        typeof part === 'string'
          ? part
          : isPretty && needsParentheses(part.kind, kind, i === 0)
            ? `(${part.text})`
            : part.text,
      )
      .join(' ');
    return { kind, text: isPretty ? text : `(${text})` };
  }

  #connective(word: string, operands: readonly Printed[]): Printed {
    return this.#operation(word, ...operands.flatMap((each) => [word, each]).slice(1));
  }

  #operands(name: string, left: pg.Node, right: pg.Node): [Printed, Printed] {
    const [first, second] = operandTypes(name, this.typeOf(left), this.typeOf(right));
    return [this.#as(left, first), this.#as(right, second)];
  }

  #binary(name: string, left: pg.Node, right: pg.Node, words?: string): Printed {
    const [first, second] = this.#operands(name, left, right);
    const operator = this.context.operatorName(
      name,
      operandTypes(name, this.typeOf(left), this.typeOf(right)),
    );
    return this.#operation(operator, first, words ?? operator, second);
  }

  #list(nodes: readonly pg.Node[] = [], type?: SqlType, typmod?: number): string {
    return nodes.map((node) => this.#as(node, type, typmod).text).join(', ');
  }

  #node(node: pg.Node): Printed {
    if ('A_Const' in node) {
      const { ival, fval, boolval, bsval } = node.A_Const;
      return atom(
        this.#literal(
          String(
            ival ? (ival.ival ?? 0) : (fval?.fval ?? bsval?.bsval ?? boolval!.boolval ?? false),
          ),
          this.typeOf(node),
        ),
      );
    }
    if ('ColumnRef' in node) {
      const { fields, location } = node.ColumnRef;
      if ('A_Star' in fields!.at(-1)! || fields!.length > 2) throw new Unprintable();
      return atom(qualifiedName(namesOf(fields).at(-1)!, this.context.tableOf(location)));
    }
    if ('A_Expr' in node) return this.#operator(node.A_Expr);
    if ('FuncCall' in node) return atom(this.#call(node.FuncCall));
    if ('TypeCast' in node) {
      const { type, typmod } = sqlTree.resolveTypeName(
        node.TypeCast.typeName!,
        this.context.schema,
      );
      const array = type.element && nodeAs(node.TypeCast.arg, 'A_ArrayExpr');
      return array ? this.#array(array, type, typmod) : this.#as(node.TypeCast.arg!, type, typmod);
    }
    if ('BoolExpr' in node) {
      const operands = node.BoolExpr.args!.map((each) =>
        this.#as(each, 'A_Const' in each ? types.bool : undefined),
      );
      const word = node.BoolExpr.boolop!.replace('_EXPR', '');
      return word === 'NOT'
        ? this.#operation(word, word, operands[0]!)
        : this.#connective(word, operands);
    }
    if ('NullTest' in node)
      return this.#operation(
        'IS',
        this.#as(node.NullTest.arg!, undefined),
        node.NullTest.nulltesttype!.replaceAll('_', ' '),
      );
    if ('BooleanTest' in node)
      return this.#operation(
        'IS',
        this.#as(node.BooleanTest.arg!, types.bool),
        node.BooleanTest.booltesttype!.replaceAll('_', ' '),
      );
    if ('CollateClause' in node)
      return this.#operation(
        'COLLATE',
        this.#as(node.CollateClause.arg!, undefined),
        'COLLATE',
        shownCollation(
          mustCollation(namesOf(node.CollateClause.collname), this.context.schema),
          this.context.schema,
        ),
      );
    if ('CoalesceExpr' in node)
      return atom(`COALESCE(${this.#list(node.CoalesceExpr.args, this.typeOf(node))})`);
    if ('MinMaxExpr' in node)
      return atom(
        `${node.MinMaxExpr.op!.slice(3)}(${this.#list(node.MinMaxExpr.args, this.typeOf(node))})`,
      );
    if ('A_ArrayExpr' in node) return this.#array(node.A_ArrayExpr, this.typeOf(node));
    if ('CaseExpr' in node) return atom(this.#case(node.CaseExpr, this.typeOf(node)));
    if ('SubLink' in node) return { kind: 'subquery', text: this.#subLink(node.SubLink) };
    if ('A_Indirection' in node) return atom(this.#subscripts(node.A_Indirection));
    if (!('SQLValueFunction' in node)) throw new Unprintable();
    const { op, typmod = 0 } = node.SQLValueFunction;
    return atom(op!.replace('SVFOP_', '').replace(/_N$/, `(${typmod})`));
  }

  #array({ elements = [] }: pg.A_ArrayExpr, type: SqlType, typmod: number = -1): Printed {
    if (elements.length === 0) return atom(`ARRAY[]::${this.context.typeName(type, typmod)}`);
    const rows = elements.flatMap((each) => nodeAs(each, 'A_ArrayExpr') ?? []);
    if (rows.length === elements.length)
      return atom(`ARRAY[${rows.map((row) => this.#array(row, type, typmod).text).join(', ')}]`);
    const isNested = this.typeOf(elements[0]!).category === 'A';
    return atom(`ARRAY[${this.#list(elements, isNested ? type : type.element, typmod)}]`);
  }

  #subscripts({ arg, indirection }: pg.A_Indirection): string {
    const steps = indirection!.map((step) => {
      if (!('A_Indices' in step)) throw new Unprintable();
      const { is_slice, lidx, uidx } = step.A_Indices;
      const type = this.typeOf(arg!).element && types.int4;
      return `[${(is_slice === true ? [lidx, uidx] : [uidx]).map((each) => each && this.print(each, type)).join(':')}]`;
    });
    return ('ColumnRef' in arg! ? this.print(arg) : `(${this.print(arg!)})`) + steps.join('');
  }

  #operator({ kind, name: parts, lexpr: left, rexpr }: pg.A_Expr): Printed {
    const [name, right] = [namesOf(parts).at(-1)!, rexpr!];
    if (left === undefined)
      return this.#operation(
        'prefix',
        name,
        this.#as(right, resolveOperator(name, undefined, this.typeOf(right)).parameterTypes[0]),
      );
    if (kind!.includes('BETWEEN')) {
      const [word, other, ...names] = kind!.includes('NOT')
        ? ['OR', 'AND', '<', '>']
        : ['AND', 'OR', '>=', '<='];
      const within = (bounds: readonly pg.Node[]): Printed =>
        this.#connective(
          word,
          bounds.map((bound, i) => this.#binary(names[i]!, left, bound)),
        );
      return kind!.endsWith('SYM')
        ? this.#connective(other, [itemsOf(right), itemsOf(right).toReversed()].map(within))
        : within(itemsOf(right));
    }
    if (kind!.endsWith('DISTINCT')) {
      if (nodeAs(right, 'A_Const')?.isnull === true)
        return this.#operation(
          'IS',
          this.#as(left, undefined),
          kind === 'AEXPR_DISTINCT' ? 'IS NOT NULL' : 'IS NULL',
        );
      const test = this.#binary(name, left, right, 'IS DISTINCT FROM');
      return kind === 'AEXPR_DISTINCT' ? test : this.#operation('NOT', 'NOT', test);
    }
    if (kind === 'AEXPR_NULLIF')
      return atom(
        `NULLIF(${this.#operands(name, left, right)
          .map(({ text }) => text)
          .join(', ')})`,
      );
    if (kind === 'AEXPR_IN') return this.#in(name, left, itemsOf(right));
    if (kind !== 'AEXPR_OP_ANY' && kind !== 'AEXPR_OP_ALL') return this.#binary(name, left, right);
    const [own, element] = operandTypes(
      name,
      this.typeOf(left),
      this.typeOf(right).element ?? types.unknown,
    );
    return this.#operation(
      'ANY',
      this.#as(left, own),
      this.context.operatorName(name, [own!, element!]),
      `${kind.slice(-3)} (${this.print(right, element!.array)})`,
    );
  }

  #in(name: string, left: pg.Node, items: readonly pg.Node[]): Printed {
    let readsColumn = false;
    sqlTree.walk(items, (node) => void (readsColumn ||= 'ColumnRef' in node));
    if (items.length === 1 || readsColumn)
      return items
        .map((item) => this.#binary(name, left, item))
        .reduce((before, next) => this.#connective(name === '=' ? 'OR' : 'AND', [before, next]));
    const common = commonType(
      [left, ...items].map((each) => this.typeOf(each)),
      'IN',
    );
    if (common.array === undefined) throw new Unprintable();
    const [own, element] = operandTypes(name, this.typeOf(left), common);
    const array = atom(`ARRAY[${this.#list(items, common)}]`);
    return this.#operation(
      'ANY',
      this.#as(left, own),
      this.context.operatorName(name, [own!, element!]),
      `${name === '=' ? 'ANY' : 'ALL'} (${(element === common ? array : this.#cast(array, element!.array!)).text})`,
    );
  }

  #case(
    { arg, args, defresult = { A_Const: { isnull: true } } }: pg.CaseExpr,
    type: SqlType,
  ): string {
    const test = (node: pg.Node): string =>
      arg && this.typeOf(node) === types.unknown
        ? this.#operands('=', arg, node)[1].text
        : this.print(node, arg ? undefined : types.bool);
    const arms = this.indented(4, () =>
      [
        arg ? ` ${this.print(arg)}` : '',
        ...nodesAs(args, 'CaseWhen').map(
          ({ expr, result }) => `WHEN ${test(expr!)} THEN ${this.print(result!, type)}`,
        ),
        `ELSE ${this.print(defresult, type)}`,
      ].join(this.newline()),
    );
    return `${this.newline()}CASE${arms}${this.newline()}END`;
  }

  #subLink({ subLinkType, testexpr, operName, subselect }: pg.SubLink): string {
    const query = `(${this.subquery(subselect!)})`;
    const word = subLinkType!.replace('_SUBLINK', '');
    if (testexpr === undefined)
      return word === 'EXISTS' ? `(EXISTS ${query})` : word === 'ARRAY' ? `ARRAY${query}` : query;
    if (this.typeOf(testexpr) === types.unknown) throw new Unprintable();
    const test = `${namesOf(operName).at(-1) ?? '='} ${word}`.replace(/^= ANY/, 'IN');
    const { text, kind } = this.#as(
      testexpr,
      this.typeOf(testexpr) === types.varchar ? types.text : undefined,
    );
    return `(${this.context.isPretty && kind !== 'atom' ? `(${text})` : text} ${test} ${query})`;
  }

  #call(call: pg.FuncCall): string {
    const {
      funcname,
      args = [],
      agg_star,
      agg_distinct,
      agg_order,
      agg_filter,
      over,
      funcformat,
    } = call;
    if (call.func_variadic === true || call.agg_within_group === true) throw new Unprintable();
    const name = namesOf(funcname).at(-1)!;
    const given = args.map((each) => this.typeOf(each));
    const qualifier = namesOf(funcname).at(-2);
    const overload = sqlTree.markedOverload(qualifier) === undefined ? undefined : qualifier;
    // The arguments of a user's function have their casts, but one from a domain would not be printed.
    if (
      overload !== undefined &&
      args.some((each) => 'TypeCast' in each && this.context.typeOf(each.TypeCast.arg!)?.declared)
    )
      throw new Unprintable();
    const isWindow = over !== undefined && routineKindOf(name) === undefined;
    const routine =
      isWindow || overload !== undefined
        ? undefined
        : resolveFunction(name, given, this.context.schema.functions);
    const hasSyntax = funcformat === 'COERCE_SQL_SYNTAX';
    // The signature has the declared parameters, of which `any` leaves a literal without a type.
    const declared = /\((.*?)\)/.exec(routine?.signature.text ?? '(any)')![1]!.split(', ');
    const operands = args.map((each, i) => {
      const isKept =
        /\bany\??$/.test(declared[i] ?? declared.at(-1)!) ||
        (hasSyntax && given[i] !== types.unknown);
      return this.#as(each, isKept ? given[i] : routine!.parameterTypes[i]);
    });
    if (hasSyntax) return this.#specialCall(name, args, operands);
    const list = agg_star === true ? '*' : operands.map(({ text }) => text).join(', ');
    return [
      `${this.context.functionName(name, overload)}(${agg_distinct === true ? 'DISTINCT ' : ''}${list}${agg_order ? ` ORDER BY ${this.order(agg_order)}` : ''})`,
      ...(agg_filter ? [`FILTER (WHERE ${this.print(agg_filter)})`] : []),
      ...(over ? [`OVER (${this.#window(over)})`] : []),
    ].join(' ');
  }

  #specialCall(name: string, args: readonly pg.Node[], operands: readonly Printed[]): string {
    const [first, second, third] = operands.map(({ text, kind }) =>
      name === 'timezone' && this.context.isPretty && kind !== 'atom' ? `(${text})` : text,
    );
    if (name === 'extract')
      return `EXTRACT(${nodeAs(args[0], 'A_Const')!.sval!.sval} FROM ${second})`;
    if (name === 'timezone' && second !== undefined) return `(${second} AT TIME ZONE ${first})`;
    if (name === 'position') return `POSITION((${second}) IN (${first}))`;
    if (name === 'substring')
      return `SUBSTRING(${first} FROM ${second}${third ? ` FOR ${third}` : ''})`;
    if (name in trimmedSides)
      return `TRIM(${trimmedSides[name]}${second ? ` ${second}` : ''} FROM ${first})`;
    throw new Unprintable();
  }

  #window(window: pg.WindowDef): string {
    const { name, refname, partitionClause, orderClause } = window;
    if ((name ?? refname) !== undefined) throw new Unprintable();
    return [
      ...(partitionClause
        ? [`PARTITION BY ${partitionClause.map((each) => this.key(each)).join(', ')}`]
        : []),
      ...(orderClause ? [`ORDER BY ${this.order(orderClause)}`] : []),
      ...this.#frame(window),
    ].join(' ');
  }

  #frame({ frameOptions: bits = 0, startOffset, endOffset }: pg.WindowDef): string[] {
    const chosen = (words: Readonly<Record<string, number>>, shift: number = 0): string[] =>
      Object.keys(words).filter((word) => bits & (words[word]! << shift));
    const [start, end] = [startOffset, endOffset].map((offset, i) => {
      if (offset !== undefined && this.typeOf(offset) === types.unknown) throw new Unprintable();
      return [...(offset ? [this.print(offset)] : []), ...chosen(frameBits.bounds, i)].join(' ');
    });
    if ((bits & frameBits.isGiven) === 0) return [];
    return [
      ...chosen(frameBits.units),
      bits & frameBits.hasEnd ? `BETWEEN ${start} AND ${end}` : start!,
      ...chosen(frameBits.exclusions),
    ];
  }
}
