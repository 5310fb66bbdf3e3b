/** The statements that concern only the session: settings, transaction control, prepared statements and cursors. */
import { type Abortable, andThen, type Awaitable, type Value } from '@themisdb/base';
import { hasDomain, sqlTree } from '@themisdb/planner';
import {
  findCast,
  sqlError,
  types,
  unsupported,
  type ParsedStatement,
  type pg,
  type SqlType,
} from '@themisdb/sql';
import { tryTimestamp, type Transaction } from '@themisdb/storage';
import { copy, type CopyTarget } from '../copy/copy.ts';
import { mustReplicate } from '../replication/slots.ts';
import { Portal, type SessionStatement, type SqlColumns } from '../statement/portal.ts';
import { type SqlSettings } from '../settings/settings.ts';
import { fixedRows, type PreparedStatement, type StatementResult } from '../statement/statement.ts';
import type { SqlScope } from '../system-catalog/scope.ts';
import type { PortalRegistry } from '../statement/portal-registry.ts';
import type { StatementRegistry } from './statement-registry.ts';
import type { TransactionBlock } from '../statement/transaction-block.ts';
import type { SessionCatalog } from '../system-catalog/session-catalog.ts';
import { assignedText, constantText, unknownSetting } from '../settings/setting-definitions.ts';

/** What the commands need of their session. */
export interface CommandTarget
  extends
    CopyTarget,
    Pick<SqlScope, 'notice' | 'advisoryLocks' | 'roles' | 'listener' | 'monitor' | 'sequences'> {
  readonly catalog: SessionCatalog;
  readonly parameters: SqlSettings;
  readonly block: TransactionBlock;
  changeSetting(name: string, value: string | undefined, isLocal: boolean): void;
  commit(): Awaitable<void>;
  rollback(): void;
  syncCatalog(which?: 'all' | 'known'): Awaitable<void>;
  discardTemporary(): Promise<void>;
  readonly statements: StatementRegistry;
  readonly portals: PortalRegistry;
}

type Run = (params: readonly Value[], signal: Abortable) => Awaitable<string | StatementResult>;

function command(
  run: Run,
  columns?: SqlColumns,
  parameterTypes: readonly SqlType[] = [],
): PreparedStatement {
  return {
    kind: 'utility',
    parameterTypes,
    columns,
    execute: (params, { signal }) => andThen(run(params, signal), asResult),
  };
}

function asResult(result: string | StatementResult): StatementResult {
  return typeof result === 'string' ? fixedRows(result) : result;
}

function textColumns(...names: readonly string[]): SqlColumns {
  return names.map((name) => ({
    name,
    type: types.text,
    typmod: -1,
    tableOid: 0,
    columnNumber: 0,
  }));
}

export const emptyStatement: PreparedStatement = command(() => '');

/** Whether a statement is allowed in a failed transaction block. */
export function endsFailure(parsed: ParsedStatement | undefined): boolean {
  if (parsed === undefined) return true;
  return (
    'TransactionStmt' in parsed.tree &&
    /_(COMMIT|ROLLBACK|ROLLBACK_TO)$/.test(parsed.tree.TransactionStmt.kind!)
  );
}

/** Applies the modes of BEGIN or SET TRANSACTION, which the parser names like their settings. */
function setModes(target: CommandTarget, modes: readonly pg.Node[] = [], prefix = ''): void {
  for (const mode of modes) {
    const { defname, arg } = (mode as { DefElem: pg.DefElem }).DefElem;
    target.changeSetting(`${prefix}${defname}`, constantText(arg!), prefix === '');
  }
}

function warnOutsideBlock(target: CommandTarget, statement: string): void {
  if (!target.block.isExplicit && !target.runner.isInBatch && !target.block.hasBegun)
    target.notice('WARNING', '25P01', `${statement} can only be used in transaction blocks`);
}

function set(
  target: CommandTarget,
  { kind, name = '', args = [], is_local: isLocal = false }: pg.VariableSetStmt,
): string {
  if (isLocal) warnOutsideBlock(target, 'SET LOCAL');
  if (kind === 'VAR_RESET_ALL') target.parameters.resetAll(true);
  else if (kind === 'VAR_SET_MULTI') {
    if (name === 'TRANSACTION') warnOutsideBlock(target, 'SET TRANSACTION');
    setModes(target, args, name === 'TRANSACTION' ? '' : 'default_');
  } else if (kind === 'VAR_SET_CURRENT') {
    const value = target.parameters.get(name);
    if (value === undefined) throw unknownSetting(name);
    target.changeSetting(name, value, isLocal);
  } else target.changeSetting(name, assignedText({ kind: kind!, name, args }), isLocal);
  return kind!.startsWith('VAR_RESET') ? 'RESET' : 'SET';
}

/** Another node may have created the role, or granted the membership, just now. */
function awaitRole({ roles }: CommandTarget, { name, args }: pg.VariableSetStmt): Awaitable<void> {
  if ((name !== 'role' && name !== 'session_authorization') || args === undefined) return undefined;
  const role = constantText(args[0]!);
  const isKnown =
    role === 'none' ||
    (roles.stored(role) !== undefined &&
      roles.privileges.mayBecome(roles.inquired(roles.loginName), role));
  return isKnown ? undefined : roles.catchUp();
}

async function importSnapshot(target: CommandTarget, name: string): Promise<string> {
  const asOf = tryTimestamp(name);
  if (asOf === undefined) await importExported(target, name);
  else {
    // Any timestamp can be given, and policies would judge old rows by old data.
    mustReplicate(target.access);
    await target.block.importSnapshot({ asOf });
  }
  return 'SET';
}

/** A snapshot can still arrive from another process after the statement has given up. */
async function returnLateLoan(
  borrowing: Promise<{ readonly holder: Transaction } | undefined>,
): Promise<void> {
  const late = await borrowing;
  late?.holder.rollback();
}

async function importExported(
  { engine, access, block, monitor }: CommandTarget,
  name: string,
): Promise<void> {
  const importFrom = async (holder: Transaction, namespace: string): Promise<void> => {
    if (namespace !== access.namespace)
      throw sqlError('0A000', 'cannot import a snapshot from a different database');
    await block.importSnapshot({ snapshotOf: holder });
  };
  for (const exporter of engine.sessions) {
    const holder = exporter.block.holderOfSnapshot(name);
    if (holder !== undefined) return await importFrom(holder, exporter.access.namespace);
  }
  const borrowing = monitor.borrowSnapshot?.(name) ?? Promise.resolve(undefined);
  let borrowed: Awaited<typeof borrowing>;
  try {
    borrowed = await access.caller.wait(borrowing);
  } catch (error) {
    returnLateLoan(borrowing).catch(() => undefined);
    throw error;
  }
  if (borrowed === undefined)
    throw sqlError('22023', `invalid snapshot identifier: "${name}"`, {
      hint: 'The exporting transaction must still be open, and both connections must go to the same node.',
    });
  await importFrom(borrowed.holder, borrowed.namespace).finally(() => borrowed.holder.rollback());
}

function show({ parameters }: CommandTarget, name: string): PreparedStatement {
  if (name === 'all')
    return command(
      () =>
        fixedRows(
          'SHOW',
          parameters.all().map((each) => [each.name, each.value, '']),
        ),
      textColumns('name', 'setting', 'description'),
    );
  if (parameters.get(name) === undefined) throw unknownSetting(name);
  return command(
    () =>
      fixedRows('SHOW', [
        [
          name === 'transaction_read_only' && parameters.isStandby()
            ? 'on'
            : (parameters.get(name) ?? ''),
        ],
      ]),
    textColumns(parameters.nameOf(name)),
  );
}

function mustBeInBlock({ block }: CommandTarget, statement: string): TransactionBlock {
  if (block.isExplicit) return block;
  throw sqlError('25P01', `${statement} can only be used in transaction blocks`);
}

function endTransaction(
  target: CommandTarget,
  wanted: 'COMMIT' | 'ROLLBACK',
  isChained: boolean,
): Awaitable<string> {
  const { block, parameters } = target;
  if (isChained) mustBeInBlock(target, `${wanted} AND CHAIN`);
  if (!block.isExplicit) target.notice('WARNING', '25P01', 'there is no transaction in progress');
  const modes = isChained ? parameters.transactionModes() : [];
  const outcome = block.state === 'failed' ? 'ROLLBACK' : wanted;
  return andThen(outcome === 'COMMIT' ? target.commit() : target.rollback(), () => {
    if (isChained) block.makeExplicit();
    for (const [name, value] of modes) target.changeSetting(name, value, true);
    return outcome;
  });
}

function controlTransaction(
  target: CommandTarget,
  { kind, options, chain = false, savepoint_name: savepoint = '' }: pg.TransactionStmt,
): Awaitable<string> {
  switch (kind) {
    case 'TRANS_STMT_BEGIN':
    case 'TRANS_STMT_START':
      if (target.block.state === 'explicit')
        target.notice('WARNING', '25001', 'there is already a transaction in progress');
      target.block.makeExplicit();
      setModes(target, options);
      return kind === 'TRANS_STMT_BEGIN' ? 'BEGIN' : 'START TRANSACTION';
    case 'TRANS_STMT_COMMIT':
      return endTransaction(target, 'COMMIT', chain);
    case 'TRANS_STMT_ROLLBACK':
      return endTransaction(target, 'ROLLBACK', chain);
    case 'TRANS_STMT_SAVEPOINT':
      mustBeInBlock(target, 'SAVEPOINT').addSavepoint(savepoint);
      return 'SAVEPOINT';
    case 'TRANS_STMT_RELEASE':
      mustBeInBlock(target, 'RELEASE SAVEPOINT').release(savepoint);
      return 'RELEASE';
    case 'TRANS_STMT_ROLLBACK_TO':
      mustBeInBlock(target, 'ROLLBACK TO SAVEPOINT').rollbackTo(savepoint);
      return 'ROLLBACK';
    default:
      // As in PostgreSQL, a transaction that cannot be prepared is rolled back. Clients do not end it themselves.
      if (kind === 'TRANS_STMT_PREPARE') target.rollback();
      throw unsupported('a prepared transaction', 'Use COMMIT, which is atomic across all shards.');
  }
}

async function discard(target: CommandTarget, what: string): Promise<string> {
  if (what === 'ALL') {
    if (target.block.isExplicit)
      throw sqlError('25001', 'DISCARD ALL cannot run inside a transaction block');
    target.portals.close();
    target.statements.close();
    target.listener.unlisten();
    target.advisoryLocks.releaseSessionLocks();
    target.parameters.resetAll(false);
  }
  if (what === 'ALL' || what === 'SEQUENCES') target.sequences.discard();
  if (what === 'ALL' || what === 'TEMP') await target.discardTemporary();
  return `DISCARD ${what}`;
}

/** Returns at most `rowsMax` rows of another portal, which is cancelled together with the running one. */
function rowsOf(
  target: CommandTarget,
  portal: Portal,
  rowsMax: number,
  signal: Abortable,
  tag: (count: number) => string,
  close?: () => void,
): StatementResult {
  let count = 0;
  signal.addEventListener('abort', () => portal.cancellation.abort(signal.reason));
  return {
    async next() {
      const rows = count < rowsMax ? await target.runner.fetch(portal, rowsMax - count) : undefined;
      count += rows?.length ?? 0;
      return rows;
    },
    get commandTag() {
      return tag(count);
    },
    get isFinal() {
      return portal.isFinal;
    },
    close: () => close?.(),
  };
}

function parameterType({ catalog }: CommandTarget, name: pg.TypeName): SqlType {
  const declared = sqlTree.resolveTypeName(name, catalog);
  if (!hasDomain(declared)) return declared.type;
  throw unsupported(
    'a domain in the parameter types of PREPARE',
    'Leave the types out, and cast the parameter in the statement, as in $1::my_domain.',
  );
}

/** The arguments of EXECUTE are evaluated as the columns of a SELECT. */
async function execute(
  target: CommandTarget,
  source: string,
  parsed: ParsedStatement,
  { name = '', params = [] }: pg.ExecuteStmt,
): Promise<PreparedStatement> {
  let statement = target.statements.named(name);
  if ('ExplainStmt' in parsed.tree) {
    if (statement.parsed === undefined || statement.isSessionCommand)
      throw unsupported('EXPLAIN of this statement', 'Explain a SELECT, INSERT, UPDATE or DELETE.');
    const explain = { ExplainStmt: { ...parsed.tree.ExplainStmt, query: statement.parsed.tree } };
    statement = await target.preparer.prepareParsed(
      statement.source,
      { ...statement.parsed, tree: explain },
      statement.prepared.parameterTypes,
    );
  }
  const { parameterTypes, columns } = statement.prepared;
  if (params.length !== parameterTypes.length) {
    throw sqlError('42601', `wrong number of parameters for prepared statement "${name}"`, {
      detail: `Expected ${parameterTypes.length} parameters but got ${params.length}.`,
    });
  }
  const tree: pg.Node = {
    SelectStmt: {
      targetList: params.map((val) => ({ ResTarget: { val } })),
      op: 'SETOP_NONE',
      limitOption: 'LIMIT_OPTION_DEFAULT',
    },
  };
  const select = await target.preparer.prepareParsed(source, { ...parsed, tree }, []);
  const casts = parameterTypes.map((type, i) => {
    const [param, given] = [params[i]!, select.prepared.columns![i]!.type];
    const cast = findCast(
      'A_Const' in param && given === types.text ? types.unknown : given,
      type,
      'assignment',
    );
    if (cast !== undefined) return cast;
    throw sqlError(
      '42804',
      `parameter $${i + 1} of type ${given.displayName} cannot be coerced to the expected type ${type.displayName}`,
    );
  });
  return command(async (_, signal) => {
    const values = new Portal(select, []);
    const [row] = (await target.runner.fetch(values, 1).finally(() => values.close())) ?? [];
    const portal = new Portal(
      statement,
      row!.map((value, i) =>
        value === null || casts[i]!.convert === undefined
          ? value
          : casts[i]!.convert(value, target.context),
      ),
    );
    const rows = rowsOf(
      target,
      portal,
      Infinity,
      signal,
      () => portal.commandTag,
      () => portal.close(),
    );
    await target.runner.start(portal);
    return rows;
  }, columns);
}

const cursorOptions = { binary: 0x1, scroll: 0x2, hold: 0x20 };

async function declareCursor(
  target: CommandTarget,
  query: Awaitable<SessionStatement>,
  { portalname = '', options = 0 }: pg.DeclareCursorStmt,
): Promise<PreparedStatement> {
  const statement = await query;
  if (options & cursorOptions.scroll)
    throw unsupported('a scrollable cursor', 'Fetch forwards, or declare the cursor again.');
  if (options & cursorOptions.binary)
    throw unsupported('a binary cursor', 'Ask for binary results in the Bind message of FETCH.');
  if (!['read', 'lock', 'call'].includes(statement.prepared.kind))
    throw sqlError('0A000', 'DECLARE CURSOR must not contain data-modifying statements');
  const isHeld = (options & cursorOptions.hold) !== 0;
  return command(
    async (params, signal) => {
      if (isHeld) target.roles.mustNotBeRestricted('create a cursor WITH HOLD');
      if (!isHeld && !target.runner.isInBatch) mustBeInBlock(target, 'DECLARE CURSOR');
      const portal = new Portal(statement, params);
      portal.isLazy = portal.isDeferred = true;
      if (isHeld) portal.hold = 'wanted';
      target.portals.add(portalname, portal);
      signal.addEventListener('abort', () => portal.cancellation.abort(signal.reason));
      await target.runner.start(portal);
      return 'DECLARE CURSOR';
    },
    undefined,
    statement.prepared.parameterTypes,
  );
}

function fetch(
  target: CommandTarget,
  { portalname = '', direction, howMany, ismove = false }: pg.FetchStmt,
): PreparedStatement {
  const count = Number(howMany ?? 0);
  if (direction !== 'FETCH_FORWARD' || count <= 0)
    throw sqlError('55000', 'cursor can only scan forward', {
      hint: 'Use FETCH FORWARD with a positive count.',
    });
  const cursor = (): Portal => target.portals.named(portalname, 'cursor');
  return command(
    async (_, signal) => {
      const rows = rowsOf(
        target,
        cursor(),
        count,
        signal,
        (fetched) => `${ismove ? 'MOVE' : 'FETCH'} ${fetched}`,
      );
      if (!ismove) return rows;
      while ((await rows.next()) !== undefined);
      return rows.commandTag;
    },
    ismove ? undefined : cursor().columns,
  );
}

/** The commands whose effect on the session would outlast a security-restricted operation. */
const lastingCommands: Readonly<Partial<Record<sqlTree.NodeType, string>>> = {
  ClosePortalStmt: 'CLOSE',
  DeallocateStmt: 'DEALLOCATE',
  DiscardStmt: 'DISCARD',
  ListenStmt: 'LISTEN',
  PrepareStmt: 'PREPARE',
  UnlistenStmt: 'UNLISTEN',
};

/** Prepares a statement if it is a session command. */
export const prepareCommand: typeof commandOf = (target, source, parsed, declared) => {
  const prepared = commandOf(target, source, parsed, declared);
  const name = prepared && lastingCommands[sqlTree.typeOfNode(parsed.tree)];
  if (name === undefined) return prepared;
  // None of these commands has to wait before it is prepared.
  const inner = prepared as PreparedStatement;
  return {
    ...inner,
    execute(params, options) {
      target.roles.mustNotBeRestricted(`execute ${name}`);
      return inner.execute(params, options);
    },
  };
};

function commandOf(
  target: CommandTarget,
  source: string,
  parsed: ParsedStatement,
  declared: readonly (SqlType | undefined)[],
): Awaitable<PreparedStatement> | undefined {
  const { tree } = parsed;
  if ('TransactionStmt' in tree)
    return command(() => controlTransaction(target, tree.TransactionStmt));
  if ('VariableSetStmt' in tree && tree.VariableSetStmt.name === 'TRANSACTION SNAPSHOT')
    return command(() => importSnapshot(target, constantText(tree.VariableSetStmt.args![0]!)));
  if ('VariableSetStmt' in tree)
    return command(() =>
      andThen(awaitRole(target, tree.VariableSetStmt), () => set(target, tree.VariableSetStmt)),
    );
  if ('ConstraintsSetStmt' in tree)
    return command(async () => {
      warnOutsideBlock(target, 'SET CONSTRAINTS');
      if (tree.ConstraintsSetStmt.constraints !== undefined) await target.syncCatalog();
      await target.block.setConstraints(tree.ConstraintsSetStmt, target.catalog);
      return 'SET CONSTRAINTS';
    });
  if ('VariableShowStmt' in tree) return show(target, tree.VariableShowStmt.name!);
  if ('DiscardStmt' in tree)
    return command(() => discard(target, tree.DiscardStmt.target!.replace('DISCARD_', '')));
  if ('ListenStmt' in tree)
    return command(async () => {
      await target.listener.listen(tree.ListenStmt.conditionname!);
      return 'LISTEN';
    });
  if ('UnlistenStmt' in tree)
    return command(() => {
      target.listener.unlisten(tree.UnlistenStmt.conditionname);
      return 'UNLISTEN';
    });
  const inner = 'ExplainStmt' in tree ? tree.ExplainStmt.query! : tree;
  if ('ExecuteStmt' in inner) return execute(target, source, parsed, inner.ExecuteStmt);
  if ('CopyStmt' in tree && target.copyChannel !== undefined)
    return command((_, signal) => copy(target, source, parsed, tree.CopyStmt, signal));
  if ('FetchStmt' in tree) return fetch(target, tree.FetchStmt);
  if ('DeclareCursorStmt' in tree)
    return declareCursor(
      target,
      target.preparer.prepareParsed(
        source,
        { ...parsed, tree: tree.DeclareCursorStmt.query! },
        declared,
      ),
      tree.DeclareCursorStmt,
    );
  if ('PrepareStmt' in tree) {
    const { name, query, argtypes = [] } = tree.PrepareStmt;
    return command(async () => {
      await target.syncCatalog(argtypes.length === 0 ? 'known' : 'all');
      target.statements.beforeCommand();
      target.statements.add(
        name!,
        await target.preparer.prepareParsed(
          source,
          { ...parsed, tree: query! },
          sqlTree.nodesAs(argtypes, 'TypeName').map((each) => parameterType(target, each)),
        ),
      );
      return 'PREPARE';
    });
  }
  if ('DeallocateStmt' in tree) {
    const { name } = tree.DeallocateStmt;
    return command(() => {
      if (name !== undefined) target.statements.named(name);
      target.statements.beforeCommand();
      target.statements.close(name);
      return name === undefined ? 'DEALLOCATE ALL' : 'DEALLOCATE';
    });
  }
  if (!('ClosePortalStmt' in tree)) return undefined;
  const { portalname: name } = tree.ClosePortalStmt;
  return command(() => {
    if (name !== undefined) target.portals.named(name, 'cursor');
    target.portals.close(name);
    return name === undefined ? 'CLOSE CURSOR ALL' : 'CLOSE CURSOR';
  });
}
