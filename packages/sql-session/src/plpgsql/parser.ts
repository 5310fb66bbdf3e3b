// Parses PL/pgSQL by recursive descent. PostgreSQL's own parser reads the SQL inside it.
import { isOutput, isPolymorphic, sqlTree } from '@themisdb/planner';
import { sqlError, sqlTokens, type SqlParser } from '@themisdb/sql';
import type { SqlRoutine } from '@themisdb/catalog';
import { sqlstatesNamed } from './conditions.ts';
import { Namespace, Reader } from './reader.ts';
import {
  returnsPseudoType,
  triggerVariables,
  type Action,
  type Block,
  type Fetch,
  type Into,
  type Iteration,
  type Open,
  type Program,
  type Raise,
  type Source,
  type Sql,
  type Statement,
  type Target,
  type Variable,
} from './syntax.ts';

type Signature = Pick<
  SqlRoutine,
  'name' | 'kind' | 'parameters' | 'result' | 'returnsSet' | 'body'
>;

/** Parsing cannot be interrupted. */
const bodyLengthMax = 256 * 1024;
const bodyTokensMax = 30_000;

const stackedItems =
  'returned_sqlstate message_text pg_exception_detail pg_exception_hint pg_exception_context column_name constraint_name pg_datatype_name table_name schema_name'.split(
    ' ',
  );
const raiseOptions = 'errcode message detail hint column constraint datatype table schema'.split(
  ' ',
);
const typeNamed = (sval: string): Variable['type'] => ({ name: { names: [{ String: { sval } }] } });

export function mustHaveParsableLength(body: string): void {
  if (body.length <= bodyTokensMax) return;
  if (body.length > bodyLengthMax || [...sqlTokens(body)].length > bodyTokensMax)
    throw sqlError(
      '54000',
      `the body of a function can have at most ${bodyLengthMax} characters and ${bodyTokensMax} tokens`,
      {
        hint: 'Split it into several functions.',
      },
    );
}

/** @throws 42601, and the other errors that PostgreSQL finds without running a function. */
export function parseProgram(routine: Signature, parser: SqlParser): Program {
  mustHaveParsableLength(routine.body);
  const names = new Namespace(routine.name, routine.parameters);
  for (const name of [
    'found',
    ...(returnsPseudoType(routine, 'trigger')
      ? triggerVariables
      : isPolymorphic(routine.result)
        ? ['$0']
        : []),
  ])
    names.declare({ name });
  return new Parser(routine, names, parser).program();
}

class Parser extends Reader {
  readonly #routine: Signature;

  constructor(routine: Signature, names: Namespace, parser: SqlParser) {
    super(routine.body, names, parser);
    this.#routine = routine;
  }

  program(): Program {
    while (this.accept('#')) {
      if (this.expect('variable_conflict', 'print_strict_params', 'option') !== 'variable_conflict')
        this.at++;
      else
        this.names.conflict = this.expect('error', 'use_variable', 'use_column') as Sql['conflict'];
    }
    const block = { line: this.line, ...this.#block(this.#label()) };
    this.accept(';');
    this.expect('');
    return { variables: this.names.variables, block, runsStatements: this.runsStatements };
  }

  #label(): string | undefined {
    if (!this.accept('<<')) return undefined;
    const label = this.identifier();
    this.expect('>>');
    return label;
  }

  #endLevel(): void {
    const { label } = this.names.levels.pop()!;
    const given = this.peek() === ';' || this.peek() === '' ? label : this.identifier();
    if (given !== label)
      throw sqlError(
        '42601',
        label
          ? `end label "${given}" differs from block's label "${label}"`
          : `end label "${given}" specified for unlabeled block`,
      );
  }

  #block(label: string | undefined): Block {
    const { names } = this;
    names.push(label);
    const first = names.variables.length;
    if (this.accept('declare'))
      while (this.peek() !== 'begin') if (!this.accept('declare')) this.#declaration();
    const declared = [...names.variables.keys()].slice(first);
    this.expect('begin');
    const body = this.#statements('end', 'exception');
    const errorSlot = names.variables.length;
    const handlers: Block['handlers'][number][] = [];
    if (this.accept('exception')) {
      for (const name of ['sqlstate', 'sqlerrm']) names.declare({ name, isConstant: true });
      do {
        this.expect('when');
        const conditions: string[] = [];
        do
          conditions.push(
            ...(this.accept('others')
              ? ['others']
              : this.accept('sqlstate')
                ? [this.#sqlstate()]
                : sqlstatesNamed(this.identifier())),
          );
        while (this.accept('or'));
        this.expect('then');
        handlers.push({ conditions, body: this.#statements('end', 'when') });
      } while (this.peek() === 'when');
    }
    this.expect('end');
    this.#endLevel();
    return { kind: 'block', label, declared, body, handlers, errorSlot };
  }

  #sqlstate(): string {
    const code = this.string();
    if (!/^[\dA-Z]{5}$/.test(code)) throw this.error('invalid SQLSTATE code');
    return code;
  }

  #declaration(): void {
    const { names, line } = this;
    const name = this.identifier();
    if (names.levels.at(-1)!.slots.has(name)) throw this.error('duplicate declaration');
    if (this.accept('alias')) {
      this.expect('for');
      names.alias(name, this.variable().slot);
    } else if (['no', 'scroll', 'cursor'].includes(this.peek()))
      names.declare({ name, line, type: typeNamed('refcursor'), cursor: this.#cursor() });
    else {
      const isConstant = this.accept('constant');
      const type = this.type(';', ':=', '=', 'default', 'not', 'collate');
      const collation = this.accept('collate')
        ? { collname: this.path().map((sval) => ({ String: { sval } })) }
        : undefined;
      const isNotNull = this.accept('not') && this.expect('null') !== '';
      const initial = this.accept(':=', '=', 'default') ? this.expression(';') : undefined;
      if (isNotNull && initial === undefined)
        throw sqlError(
          '22004',
          `variable "${name}" must have a default value, since it's declared NOT NULL`,
        );
      names.declare({ name, line, type, collation, isConstant, isNotNull, initial });
    }
    this.expect(';');
  }

  #isForwardOnly(): boolean {
    const isRefused = this.accept('no');
    return this.accept('scroll') && isRefused;
  }

  #cursor(): NonNullable<Variable['cursor']> {
    const isForwardOnly = this.#isForwardOnly();
    const parameters: number[] = [];
    this.expect('cursor');
    this.names.push();
    if (this.accept('('))
      do
        parameters.push(this.names.declare({ name: this.identifier(), type: this.type(',', ')') }));
      while (this.expect(',', ')') === ',');
    this.expect('for', 'is');
    const query = this.sql(this.textUntil(';'));
    this.names.levels.pop();
    return { parameters, query, isForwardOnly };
  }

  #statements(...ends: readonly string[]): Statement[] {
    const list: Statement[] = [];
    while (!ends.includes(this.peek())) {
      const label = this.#label();
      list.push({ line: this.line, ...this.#statement(label) });
      this.expect(';');
    }
    return list;
  }

  #statement(label: string | undefined): Action {
    const word = this.peek();
    if (word === 'declare' || word === 'begin') return this.#block(label);
    if (['loop', 'while', 'for', 'foreach'].includes(word)) return this.#loop(label);
    if (label !== undefined || ['', 'end', 'else', 'when'].includes(word)) throw this.error();
    if ([':=', '=', '[', '.'].includes(this.peek(1))) {
      const target = this.target();
      this.expect(':=', '=');
      return { kind: 'assign', target, value: this.expression(';') };
    }
    this.at++;
    switch (word) {
      case 'if':
      case 'case':
        return this.#conditional(word);
      case 'exit':
      case 'continue':
        return this.#jump(word);
      case 'return':
        return this.#return();
      case 'raise':
        return this.#raise();
      case 'assert':
        return {
          kind: word,
          condition: this.expression(';', ','),
          message: this.accept(',') ? this.expression(';') : undefined,
        };
      case 'perform':
        return { kind: word, source: { sql: this.sql(`SELECT ${this.textUntil(';')}`) } };
      case 'execute':
        return this.#execute();
      case 'get':
        return this.#diagnostics();
      case 'open':
        return this.#open(';');
      case 'fetch':
      case 'move':
        return this.#fetch(word === 'move');
      case 'close':
        return { kind: word, slot: this.variable().slot };
      case 'commit':
      case 'rollback': {
        const isChained = this.accept('and') && !this.accept('no');
        this.accept('chain');
        return { kind: word, isChained };
      }
      case 'null':
        return { kind: word };
      default:
        this.at--;
        return this.#sql();
    }
  }

  #sql(): Action {
    let text = this.textUntil(';', 'into');
    let into: Into | undefined;
    while (this.accept('into')) {
      if (['insert', 'merge'].includes(this.peek(-2))) text += ' INTO';
      else if (into === undefined) into = this.#into();
      else throw this.error('INTO specified more than once');
      text += ` ${this.textUntil(';', 'into')}`;
    }
    const sql = this.sql(text.trim());
    const call = sqlTree.nodeAs(sql.parsed.tree, 'CallStmt')?.funccall;
    if (call === undefined) return { kind: 'sql', source: { sql }, into };
    const targets = (call.args ?? []).map((given) => {
      const node = sqlTree.nodeAs(given, 'NamedArgExpr')?.arg ?? given;
      const parts =
        'ParamRef' in node
          ? [`$${node.ParamRef.number}`]
          : sqlTree.namesOf(sqlTree.nodeAs(node, 'ColumnRef')?.fields);
      const found = this.names.find(parts);
      return found && { slot: found.slot, field: parts[found.path.length] };
    });
    return { kind: 'call', sql, targets };
  }

  #into(): Into {
    return { isStrict: this.accept('strict'), targets: this.targets() };
  }

  #execute(): Action {
    this.runsStatements = true;
    const sql = this.expression(';', 'into', 'using');
    let into = this.accept('into') ? this.#into() : undefined;
    const using = this.accept('using') ? this.expressions(';', 'into') : [];
    into ??= this.accept('into') ? this.#into() : undefined;
    return { kind: 'sql', source: { sql, using }, into };
  }

  #source(end: string): Source {
    this.runsStatements = true;
    if (!this.accept('execute')) return { sql: this.sql(this.textUntil(end)) };
    return {
      sql: this.expression(end, 'using'),
      using: this.accept('using') ? this.expressions(end) : [],
    };
  }

  #conditional(word: 'if' | 'case'): Action {
    this.names.push();
    const subject =
      word === 'case' && this.peek() !== 'when'
        ? { value: this.expression('when'), slot: this.names.declare({ name: 'case subject' }) }
        : undefined;
    const next = word === 'if' ? ['elsif', 'elseif'] : [this.expect('when')];
    const branches = [];
    do {
      const condition = subject
        ? this.sql(`SELECT "case subject" IN (${this.textUntil('then')})`)
        : this.expression('then');
      this.at++;
      branches.push({ condition, body: this.#statements('end', 'else', ...next) });
    } while (this.accept(...next));
    const otherwise = this.accept('else')
      ? this.#statements('end')
      : word === 'if'
        ? []
        : undefined;
    this.expect('end');
    this.expect(word);
    this.names.levels.pop();
    return { kind: 'if', subject, branches, otherwise };
  }

  #loop(label: string | undefined): Action {
    this.names.push(label, true);
    const iteration: Iteration = this.accept('for')
      ? this.#for()
      : this.accept('foreach')
        ? this.#foreach()
        : { over: 'while', condition: this.accept('while') ? this.expression('loop') : undefined };
    this.expect('loop');
    const body = this.#statements('end');
    this.at++;
    this.expect('loop');
    this.#endLevel();
    return { kind: 'loop', label, iteration, body };
  }

  #foreach(): Iteration {
    const targets = this.targets();
    const slice = this.accept('slice') ? Number(this.expect(...'0123456'.split(''))) : 0;
    this.expect('in');
    this.expect('array');
    return { over: 'array', targets, slice, array: this.expression('loop') };
  }

  #for(): Iteration {
    const { names, at: start } = this;
    const name = this.identifier();
    if (this.accept('in')) {
      if (names.variables[names.find([this.peek()])?.slot ?? -1]?.cursor !== undefined)
        return {
          over: 'cursor',
          open: this.#open('loop'),
          targets: [{ slot: names.declare({ name, type: typeNamed('record') }) }],
        };
      const isReverse = this.accept('reverse');
      const text = this.textUntil('loop', '..');
      if (this.accept('..'))
        return {
          over: 'range',
          isReverse,
          from: this.sql(`SELECT ${text}`),
          to: this.expression('loop', 'by'),
          by: this.accept('by') ? this.expression('loop') : undefined,
          slot: names.declare({ name }),
        };
    }
    this.at = start;
    const targets = this.targets();
    this.expect('in');
    return { over: 'rows', targets, source: this.#source('loop') };
  }

  #jump(kind: 'exit' | 'continue'): Action {
    const label = [';', 'when'].includes(this.peek()) ? undefined : this.identifier();
    const level = this.names.levels.findLast((each) =>
      label === undefined ? each.isLoop : each.label === label,
    );
    if (level === undefined)
      throw sqlError(
        '42601',
        label
          ? `there is no label "${label}" attached to any block or loop enclosing this statement`
          : `${kind.toUpperCase()} cannot be used outside a loop`,
      );
    if (kind === 'continue' && !level.isLoop)
      throw sqlError('42601', `block label "${label}" cannot be used in CONTINUE`);
    return { kind, label, condition: this.accept('when') ? this.expression(';') : undefined };
  }

  #return(): Action {
    const { returnsSet = false, parameters, kind: routineKind } = this.#routine;
    const kind = this.accept('next')
      ? 'return next'
      : this.accept('query')
        ? 'return query'
        : 'return';
    if (kind !== 'return' && !returnsSet)
      throw sqlError('42804', `cannot use ${kind.toUpperCase()} in a non-SETOF function`);
    if (kind === 'return query') return { kind, source: this.#source(';') };
    const without =
      routineKind === 'procedure'
        ? 'a procedure'
        : parameters.some(isOutput)
          ? 'function with OUT parameters'
          : kind === 'return next'
            ? undefined
            : returnsSet
              ? 'function returning set'
              : returnsPseudoType(this.#routine, 'void')
                ? 'function returning void'
                : undefined;
    if (without === undefined) return { kind, value: this.expression(';') };
    if (this.peek() === ';') return { kind, value: undefined };
    throw sqlError(
      routineKind === 'procedure' ? '42601' : '42804',
      `${kind.toUpperCase()} cannot have a parameter in ${without}`,
    );
  }

  #raise(): Raise {
    const level = this.accept('debug', 'log', 'info', 'notice', 'warning', 'exception')
      ? this.peek(-1)
      : 'exception';
    const format = this.token?.kind === 'string' ? this.string() : undefined;
    const args = format !== undefined && this.accept(',') ? this.expressions(';', 'using') : [];
    const wanted = (format ?? '').replaceAll('%%', '').split('%').length - 1;
    if (wanted !== args.length)
      throw sqlError(
        '42601',
        `too ${wanted > args.length ? 'few' : 'many'} parameters specified for RAISE`,
      );
    let condition: string | undefined;
    if (this.accept('sqlstate')) condition = this.#sqlstate();
    else if (format === undefined && ![';', 'using'].includes(this.peek()))
      sqlstatesNamed((condition = this.identifier()));
    const options: [string, Sql][] = [];
    if (this.accept('using'))
      do {
        const name = this.expect(...raiseOptions);
        this.expect('=', ':=');
        options.push([name, this.expression(';', ',')]);
      } while (this.accept(','));
    return { kind: 'raise', level, condition, format, args, options };
  }

  #diagnostics(): Action {
    const isStacked = !this.accept('current') && this.accept('stacked');
    const items: [Target, string][] = [];
    this.expect('diagnostics');
    do {
      const target = this.target();
      this.expect('=', ':=');
      items.push([
        target,
        this.expect('pg_context', ...(isStacked ? stackedItems : ['row_count'])),
      ]);
    } while (this.accept(','));
    return { kind: 'diagnostics', isStacked, items };
  }

  #open(end: string): Open {
    const { slot } = this.variable();
    const { variables } = this.names;
    const { cursor, name } = variables[slot]!;
    if (cursor === undefined) {
      const isForwardOnly = this.#isForwardOnly();
      this.expect('for');
      return { kind: 'open', slot, isForwardOnly, args: [], source: this.#source(end) };
    }
    const args = new Map<number, Sql>();
    if (this.accept('('))
      do {
        const named = [':=', '=>'].includes(this.peek(1)) ? this.identifier() : undefined;
        const position =
          named === undefined
            ? args.size
            : cursor.parameters.findIndex((each) => variables[each]!.name === named);
        if (position < 0 || args.has(position))
          throw this.error(`invalid argument for cursor "${name}"`);
        if (named !== undefined) this.at++;
        args.set(position, this.expression(')', ','));
      } while (this.expect(',', ')') === ',');
    if (args.size !== cursor.parameters.length)
      throw sqlError('42601', `cursor "${name}" has ${cursor.parameters.length} arguments`);
    return {
      kind: 'open',
      slot,
      isForwardOnly: cursor.isForwardOnly,
      args: cursor.parameters.map((_, i) => args.get(i)!),
    };
  }

  #fetch(isMove: boolean): Fetch {
    const fixed: Partial<Record<string, [Fetch['direction'], number]>> = {
      next: ['forward', 1],
      prior: ['backward', 1],
      first: ['absolute', 1],
      last: ['absolute', -1],
    };
    let direction: Fetch['direction'] = 'forward';
    let count: Fetch['count'] = 1;
    if (this.accept(...Object.keys(fixed))) [direction, count] = fixed[this.peek(-1)]!;
    else if (![';', 'into', '.'].includes(this.peek(1))) {
      if (this.accept('forward', 'backward', 'absolute', 'relative'))
        direction = this.peek(-1) as Fetch['direction'];
      if (!['from', 'in'].includes(this.peek()))
        count = this.accept('all') ? Infinity : this.expression('from', 'in');
      if (!isMove && count !== 1 && direction.endsWith('ward'))
        throw sqlError('0A000', 'FETCH statement cannot return multiple rows');
    }
    this.accept('from', 'in');
    const { slot } = this.variable();
    if (!isMove) this.expect('into');
    return { kind: 'fetch', slot, direction, count, targets: isMove ? undefined : this.targets() };
  }
}
