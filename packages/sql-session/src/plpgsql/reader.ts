import { soleExpression, sqlTree } from '@themisdb/planner';
import {
  quoteIdentifier,
  routineKindOf,
  sqlError,
  sqlTokens,
  toName,
  type ParsedStatement,
  type SqlParser,
  type SqlToken,
} from '@themisdb/sql';
import type { SqlParameter } from '@themisdb/catalog';
import type { Sql, Target, Variable } from './syntax.ts';

const { namesOf, nodeAs } = sqlTree;

interface Level {
  readonly label: string | undefined;
  readonly isLoop: boolean;
  readonly slots: Map<string, number>;
}

const levelsMax = 200;

/** The variables that are visible at a place in a body. */
export class Namespace {
  readonly variables: Variable[] = [];
  readonly levels: Level[] = [];
  conflict: Sql['conflict'] = 'error';
  readonly #parameterCount: number;

  /** Begins with the parameters, which the name of the function can qualify. */
  constructor(name: string, parameters: readonly Pick<SqlParameter, 'name'>[]) {
    this.#parameterCount = parameters.length;
    this.push(name);
    for (const [i, parameter] of parameters.entries()) {
      this.declare({ name: `$${i + 1}` });
      if (parameter.name !== undefined) this.alias(parameter.name, i);
    }
  }

  push(label?: string, isLoop: boolean = false): void {
    if (this.levels.push({ label, isLoop, slots: new Map() }) > levelsMax)
      throw sqlError('54001', 'stack depth limit exceeded', {
        hint: 'Nest fewer blocks and statements.',
      });
  }

  declare(variable: Variable): number {
    this.alias(variable.name, this.variables.length);
    return this.variables.push(variable) - 1;
  }

  alias(name: string, slot: number): void {
    this.levels.at(-1)!.slots.set(name, slot);
  }

  /** Finds the variable with which a qualified name begins. */
  find([first, second]: readonly string[]): { slot: number; path: string[] } | undefined {
    for (const { label, slots } of this.levels.toReversed()) {
      if (label === first && slots.has(second!))
        return { slot: slots.get(second!)!, path: [first!, second!] };
      if (slots.has(first!)) return { slot: slots.get(first!)!, path: [first!] };
    }
    return undefined;
  }

  /** Resolves the names in a statement. As in PostgreSQL, utility statements cannot use variables. */
  link(parsed: ParsedStatement): Sql {
    const [slots, names] = [[] as number[], new Map<string, Sql['names'][number]>()];
    const use = (parts: readonly string[]): void => {
      const { slot, path } = this.find(parts) ?? {};
      if (path === undefined) return;
      if (!slots.includes(slot!)) slots.push(slot!);
      names.set(path.join('\0'), { path, parameter: slots.indexOf(slot!) + 1 });
    };
    // Long lists refer to parameters by their positions.
    if (/\$\d/.test(parsed.text)) for (let n = 1; n <= this.#parameterCount; n++) use([`$${n}`]);
    sqlTree.walk(parsed.tree, (node) => {
      if ('ColumnRef' in node) use(namesOf(node.ColumnRef.fields));
      if ('ParamRef' in node) use([`$${node.ParamRef.number ?? 0}`]);
    });
    return {
      parsed,
      slots,
      names: [...names.values()].sort((a, b) => b.path.length - a.path.length),
      conflict: this.conflict,
    };
  }
}

/** The tokens of a body in PL/pgSQL, and the pieces of SQL among them. */
export class Reader {
  readonly names: Namespace;
  readonly parser: SqlParser;
  at = 0;
  runsStatements = false;
  readonly #text: string;
  readonly #tokens: readonly SqlToken[];
  #counted = { offset: 0, line: 1 };

  constructor(text: string, names: Namespace, parser: SqlParser) {
    this.names = names;
    this.parser = parser;
    this.#text = text;
    const tokens: SqlToken[] = [];
    for (const token of sqlTokens(text)) {
      const last = tokens.at(-1);
      const pair = last?.start === token.start - 1 ? last.text + token.text[0] : '';
      if (!['..', ':=', '<<', '>>', '=>', '::'].includes(pair)) {
        tokens.push(token);
        continue;
      }
      tokens[tokens.length - 1] = { ...last!, text: pair };
      // In `1..9`, the second dot is not part of a number.
      if (token.text.length > 1)
        tokens.push({ ...token, text: token.text.slice(1), start: token.start + 1 });
    }
    this.#tokens = tokens;
  }

  get token(): SqlToken | undefined {
    return this.#tokens[this.at];
  }

  /** Call it at ascending positions. */
  get line(): number {
    const offset = this.token?.start ?? this.#text.length;
    this.#counted = {
      offset,
      line:
        this.#counted.line + this.#text.slice(this.#counted.offset, offset).split('\n').length - 1,
    };
    return this.#counted.line;
  }

  /** The text of a token in lower case, which is empty at the end. */
  peek(ahead: number = 0): string {
    return this.#tokens[this.at + ahead]?.text.toLowerCase() ?? '';
  }

  accept(...choices: readonly string[]): boolean {
    return choices.includes(this.peek()) && ++this.at > 0;
  }

  expect(...choices: readonly string[]): string {
    if (!this.accept(...choices)) throw this.error();
    return this.peek(-1);
  }

  error(message: string = 'syntax error'): Error {
    return sqlError(
      '42601',
      `${message} at ${this.token ? `or near "${this.token.text.slice(0, 80)}"` : 'end of input'}`,
      {
        context: `compilation of PL/pgSQL function "${this.names.levels[0]!.label}" near line ${this.line}`,
      },
    );
  }

  identifier(): string {
    const { kind, text = '' } = this.token ?? {};
    if (kind !== 'word' && kind !== 'quoted' && kind !== 'parameter') throw this.error();
    this.at++;
    return toName(
      kind === 'quoted'
        ? text.slice(1, -1).replaceAll('""', '"')
        : text.replace(/[A-Z]+/g, (word) => word.toLowerCase()),
    );
  }

  path(): string[] {
    const parts = [this.identifier()];
    while (this.accept('.')) parts.push(this.identifier());
    return parts;
  }

  string(): string {
    if (this.token?.kind !== 'string') throw this.error();
    return (
      nodeAs(
        soleExpression(this.parser.parse(`SELECT ${this.#tokens[this.at++]!.text}`)[0]!.tree),
        'A_Const',
      )?.sval?.sval ?? ''
    );
  }

  /** Reads up to one of `ends` outside parentheses, but not that token. */
  textUntil(...ends: readonly string[]): string {
    const first = this.token;
    for (let depth = 0; depth > 0 || !ends.includes(this.peek()); this.at++) {
      const text = this.peek();
      depth += Number(text === '(' || text === '[') - Number(text === ')' || text === ']');
      if (depth < 0 || text === '' || text === ';')
        throw this.error(
          depth === 0 ? `missing "${ends[0]!.toUpperCase()}"` : 'mismatched parentheses',
        );
    }
    const last = this.#tokens[this.at - 1]!;
    return first === this.token
      ? ''
      : this.#text.slice(first!.start, last.start + last.text.length);
  }

  sql(text: string): Sql {
    const [parsed] = this.parser.parse(text);
    if (parsed === undefined) throw this.error('missing SQL statement');
    this.runsStatements ||= soleExpression(parsed.tree) === undefined;
    sqlTree.walk(
      parsed.tree,
      (node) =>
        void (this.runsStatements ||=
          'SubLink' in node ||
          ('FuncCall' in node &&
            routineKindOf(namesOf(node.FuncCall.funcname).at(-1)!) === undefined)),
    );
    return this.names.link(parsed);
  }

  expression(...ends: readonly string[]): Sql {
    const text = this.textUntil(...ends);
    if (text === '') throw this.error('missing expression');
    return this.sql(`SELECT ${text}`);
  }

  expressions(...ends: readonly string[]): Sql[] {
    const list = [this.expression(...ends, ',')];
    while (this.accept(',')) list.push(this.expression(...ends, ','));
    return list;
  }

  variable(): { slot: number; rest: string[] } {
    const parts = this.path();
    const found = this.names.find(parts);
    if (found === undefined)
      throw sqlError('42601', `"${parts.join('.')}" is not a known variable`);
    return { slot: found.slot, rest: parts.slice(found.path.length) };
  }

  target(): Target {
    const start = this.at;
    const { slot, rest } = this.variable();
    const { name, isConstant } = this.names.variables[slot]!;
    if (isConstant === true) throw sqlError('22005', `variable "${name}" is declared CONSTANT`);
    if (rest.length === 0 && this.peek() !== '[') return { slot };
    const whole = this.#tokens
      .slice(start, this.at - 2 * rest.length)
      .map(({ text }) => text)
      .join('');
    const subscripts = this.peek() === '[' ? this.textUntil(':=', '=') : '';
    const sql = this.sql(
      `SELECT (${whole})${rest.map((each) => `.${quoteIdentifier(each)}`).join('')}${subscripts}`,
    );
    const { arg, indirection } = nodeAs(soleExpression(sql.parsed.tree), 'A_Indirection') ?? {};
    if (arg === undefined) throw this.error();
    return {
      slot,
      field: indirection!.length === 1 ? rest[0] : undefined,
      part: { sql, whole: arg, steps: indirection! },
    };
  }

  targets(): Target[] {
    const list = [this.target()];
    while (this.accept(',')) list.push(this.target());
    return list;
  }

  /** Reads a type, which can be `name%TYPE` or `table%ROWTYPE`. */
  type(...ends: readonly string[]): Variable['type'] {
    const start = this.at;
    const parts = this.path();
    if (this.accept('%')) {
      const isColumn = this.expect('type', 'rowtype') === 'type';
      const found = isColumn ? this.names.find(parts) : undefined;
      if (found !== undefined) return { slot: found.slot, field: parts[found.path.length] };
      return { name: { names: parts.map((sval) => ({ String: { sval } })), pct_type: isColumn } };
    }
    this.at = start;
    const name = nodeAs(
      soleExpression(this.parser.parse(`SELECT CAST(NULL AS ${this.textUntil(...ends)})`)[0]!.tree),
      'TypeCast',
    )?.typeName;
    if (name === undefined) throw this.error();
    return { name };
  }
}
